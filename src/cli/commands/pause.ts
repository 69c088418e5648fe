import { Command } from 'commander'
import { parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { sendOrder } from '../orders.ts'

type Options = { readonly for?: string; readonly reason: string }

export function pauseCommand(cli: Cli): Command {
  return new Command('pause')
    .description('pause automatic power cycles for one host or all hosts; cycles already in progress will finish')
    .argument('[host]', 'default: every host')
    .option('--for <duration>', 'resume automatically after this time, such as 2h')
    .option('--reason <text>', 'the reason to record in the event history', 'by hand')
    .addHelpText(
      'after',
      '\nHosts will still be shut down in a power failure. To delay that shutdown, use `ups postpone`.\n\nExamples:\n  proxmox-watchdog pause --for 2h --reason "moving the rack"\n  proxmox-watchdog pause pve2',
    )
    .action(async (host: string | undefined, options: Options) =>
      cli.setExitStatus(await pausePowerCycles(cli, host, options)),
    )
}

async function pausePowerCycles(cli: Cli, host: string | undefined, options: Options): Promise<ExitStatus> {
  const duration = options.for === undefined ? undefined : await parseDurationOption('--for', options.for)
  if (duration?.ok === false) return fail(cli, duration)
  return sendOrder(cli, { order: 'pause', target: host ?? '*', reason: options.reason, forMs: duration?.ms })
}
