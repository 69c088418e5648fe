import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = { readonly json?: boolean }

export function backupsCommand(cli: Cli): Command {
  return new Command('backups')
    .description('show the last backup of each guest, the backup jobs, and the Backup Servers')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExamples:\n  proxmox-watchdog backups\n  proxmox-watchdog backups --json')
    .action(async (options: Options) => cli.setExitStatus(await showBackups(cli, options)))
}

async function showBackups(cli: Cli, { json }: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const backups = await found.client.call('backups')
  if (!backups.ok) return fail(cli, backups)
  const results = await found.client.call('checks')
  if (!results.ok) return fail(cli, results)
  const report = { ...backups.value, checks: results.value.checks.filter(({ area }) => area === 'backups') }
  if (report.checks.length === 0) {
    const { unknownClusterFailure } = await import('../names.ts')
    return fail(cli, unknownClusterFailure([], undefined))
  }
  const { renderBackups } = await import('../render/backups.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  cli.terminal.out(json === true ? JSON.stringify(report, null, 2) : renderBackups(report, createCanvas(cli.terminal)))
  return 'ok'
}
