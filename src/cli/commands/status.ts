import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { Client } from '../client.ts'
import type { Exit } from '../exit-codes.ts'

type Options = { readonly watch?: boolean; readonly json?: boolean }

export function statusCommand(cli: Cli): Command {
  return new Command('status')
    .description('everything at a glance: hosts, outlets, what is being done, what happened last')
    .option('-w, --watch', 'refresh every second, until Ctrl-C')
    .option('--json', 'as JSON; with --watch one line per refresh')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog status --watch\n  proxmox-watchdog status --json | jq .hosts[].verdict',
    )
    .action(async (options: Options) => cli.end(await status(cli, options)))
}

async function status(cli: Cli, options: Options): Promise<Exit> {
  const { clientOf } = await import('../client.ts')
  const found = await clientOf(cli)
  if (!found.ok) return fail(cli, found)
  if (options.watch === true) return watch(cli, found.client, options)
  const reply = await found.client.call('status')
  if (!reply.ok) return fail(cli, reply)
  if (options.json === true) {
    cli.terminal.out(JSON.stringify(reply.value, null, 2))
    return 'ok'
  }
  const { renderStatus } = await import('../render/status.ts')
  const { canvasOf } = await import('../text/canvas.ts')
  const { terminal } = cli
  terminal.out(renderStatus(reply.value, canvasOf(terminal)))
  return 'ok'
}

/** A watchdog that is unreachable is reported and waited for: it is being restarted, and that is when one watches. */
async function watch(cli: Cli, client: Client, options: Options): Promise<Exit> {
  const { redraw } = await import('../interruption.ts')
  const { renderStatus } = await import('../render/status.ts')
  await redraw(cli, async (canvas) => {
    const reply = await client.call('status')
    if (options.json === true) return JSON.stringify(reply.ok ? reply.value : { error: reply.sentence })
    return reply.ok ? renderStatus(reply.value, canvas) : canvas.paint('red', reply.sentence)
  })
  return 'ok'
}
