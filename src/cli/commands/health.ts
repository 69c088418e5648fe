import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

export function healthCommand(cli: Cli): Command {
  return new Command('health')
    .description('check whether the watchdog itself is healthy; exits with 0 only if it is')
    .option('--json', 'print JSON')
    .option(
      '--answers',
      'exit with 0 as long as the watchdog responds, even if it reports problems (for liveness probes)',
    )
    .action(async (options: Options) => cli.setExitStatus(await showHealth(cli, options)))
}

type Options = { readonly json?: boolean; readonly answers?: boolean }

async function showHealth(cli: Cli, options: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('health')
  if (!reply.ok) return fail(cli, reply)
  const { value } = reply
  const healthy = value.live && value.ready
  const exit = healthy || options.answers === true ? 'ok' : 'no'
  if (options.json === true) {
    cli.terminal.out(JSON.stringify(value, null, 2))
    return exit
  }
  const { formatCount, formatDurationText } = await import('../../api/text/format.ts')
  const lastRoundText =
    value.lastRound === undefined ? 'no checks yet' : `last check ${formatDurationText(value.lastRound.agoMs)} ago`
  const lag = `event loop lag ${Math.round(value.loopLagMs)} ms`
  const statusLabel = healthy ? 'Healthy' : value.live ? 'Alive, not ready' : 'Unhealthy'
  cli.terminal.out(
    `${statusLabel}: ${formatCount(value.rounds, 'check')}, ${value.lateRounds} late; ${lastRoundText}, ${lag}.`,
  )
  for (const reason of value.reasons) cli.terminal.out(`  ${reason}`)
  return exit
}
