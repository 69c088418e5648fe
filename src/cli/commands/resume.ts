import { Command } from 'commander'
import type { Cli } from '../cli.ts'
import { sendOrder } from '../orders.ts'

export function resumeCommand(cli: Cli): Command {
  return new Command('resume')
    .description('end a pause; without a host, also leave dry-run mode if the watchdog switched to it automatically')
    .argument('[host]', 'a host that was paused individually; omit it to end the global pause')
    .action(async (host: string | undefined) =>
      cli.setExitStatus(await sendOrder(cli, { order: 'resume', target: host ?? '*' })),
    )
}
