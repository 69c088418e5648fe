import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

export function reloadCommand(cli: Cli): Command {
  return new Command('reload')
    .description(
      'make the running watchdog reload its configuration, and show what took effect and what needs a restart',
    )
    .action(async () => cli.setExitStatus(await reload(cli)))
}

async function reload(cli: Cli): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('reload')
  if (!reply.ok) return fail(cli, reply)
  const { ok, sentence, applied, needsRestart = [] } = reply.value
  if (!ok) return fail(cli, { exit: 'configuration', sentence })
  cli.terminal.out(sentence)
  if (applied !== undefined) cli.terminal.out(`Changes applied: ${applied.join(', ') || 'none'}.`)
  if (needsRestart.length > 0) {
    cli.terminal.out(
      'To restart the watchdog, run `sudo systemctl restart proxmox-watchdog`, or restart its container.',
    )
  }
  return 'ok'
}
