import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = { readonly all?: boolean; readonly watch?: boolean; readonly json?: boolean }

export function statusCommand(cli: Cli): Command {
  return new Command('status')
    .description('show an overview of hosts, outlets, running operations and recent events')
    .option('--all', 'list every risk, including the accepted ones')
    .option('-w, --watch', 'refresh every second, until Ctrl-C')
    .option('--json', 'print JSON; with --watch, one line per refresh')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog status --watch\n  proxmox-watchdog status --json | jq .hosts[].verdict',
    )
    .action(async (options: Options) => cli.setExitStatus(await showStatus(cli, options)))
}

async function showStatus(cli: Cli, options: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  if (options.watch === true) {
    const { watch } = await import('../interruption.ts')
    const { renderStatus } = await import('../render/status.ts')
    return watch(
      cli,
      () => found.client.call('status'),
      options,
      (status, canvas) => renderStatus(status, canvas, options.all),
    )
  }
  const reply = await found.client.call('status')
  if (!reply.ok) return fail(cli, reply)
  if (options.json === true) {
    cli.terminal.out(JSON.stringify(reply.value, null, 2))
    return 'ok'
  }
  const { renderStatus } = await import('../render/status.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const { terminal } = cli
  terminal.out(renderStatus(reply.value, createCanvas(terminal), options.all))
  return 'ok'
}
