import { Command } from 'commander'
import type { Cli } from '../cli.ts'
import type { NodesOptions } from '../node-package.ts'

const PACKAGE_SUBCOMMANDS = [
  ['install', 'install or upgrade the node package and apply its settings; shows a diff first'],
  ['configure', 'write the `nodes:` settings to the node; shows a diff first'],
  ['remove', 'remove the package and everything that it has set up; shows a diff first'],
] as const

export function nodesCommand(cli: Cli): Command {
  const nodes = new Command('nodes')
    .description('manage the node package, which adds boot-time checks, network repair, metrics and crash logs')
    .addHelpText(
      'after',
      '\nThese commands use SSH and need no running watchdog.\n\nExamples:\n  proxmox-watchdog nodes install --all\n  proxmox-watchdog nodes status pve2',
    )
  const addSubcommand = (name: string, description: string) =>
    nodes.command(name).description(description).argument('[node...]', 'host names').option('--all', 'every node')
  for (const [verb, description] of PACKAGE_SUBCOMMANDS) {
    addSubcommand(verb, description)
      .option('--dry-run', 'only show the diff')
      .option('-y, --yes', 'do not ask for confirmation')
      .action(async (names: string[], options: NodesOptions) => {
        const { runNodePackageCommand } = await import('../node-package.ts')
        cli.setExitStatus(await runNodePackageCommand(cli, verb, names, options))
      })
  }
  addSubcommand(
    'status',
    'show the status of each package component on the specified nodes (default: all); exits with 0 if all are healthy',
  )
    .option('--json', 'print JSON')
    .action(async (names: string[], options: NodesOptions) => {
      const { showNodes } = await import('../node-package.ts')
      cli.setExitStatus(await showNodes(cli, names, options))
    })
  return nodes
}
