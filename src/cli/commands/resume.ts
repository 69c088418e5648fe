import { Command } from 'commander'
import type { Cli } from '../cli.ts'
import { sendOrder } from '../orders.ts'

export function resumeCommand(cli: Cli): Command {
  return new Command('resume')
    .description(
      'resume automatic power cycles; if no host is specified, also clear any automatic fallback to dry-run mode',
    )
    .argument('[host]', 'a host that was paused individually; omit it to end the global pause')
    .action(async (host: string | undefined) =>
      cli.setExitStatus(await sendOrder(cli, { order: 'resume', target: host ?? '*' })),
    )
}
