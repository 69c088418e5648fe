import { Command } from 'commander'
import { parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { sendOrder } from '../orders.ts'

type Options = { readonly for?: string; readonly end?: boolean; readonly reason: string }

export function maintenanceCommand(cli: Cli): Command {
  return new Command('maintenance')
    .description('put a host into maintenance, so that it is monitored but not power-cycled')
    .argument('<host>')
    .option('--for <duration>', 'how long the maintenance lasts, such as 2h')
    .option('--end', 'end the maintenance now')
    .option('--reason <text>', 'the reason to record in the event history', 'by hand')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog maintenance pve3 --for 2h --reason "new disk"\n  proxmox-watchdog maintenance pve3 --end',
    )
    .action(async (host: string, options: Options) => cli.setExitStatus(await setMaintenance(cli, host, options)))
}

async function setMaintenance(cli: Cli, host: string, options: Options): Promise<ExitStatus> {
  if ((options.for === undefined) === (options.end !== true)) {
    return fail(cli, { exit: 'usage', sentence: 'Specify either a duration (--for 2h) or --end.' })
  }
  if (options.for === undefined) return sendOrder(cli, { order: 'maintenance-end', host })
  const duration = await parseDurationOption('--for', options.for)
  if (!duration.ok) return fail(cli, duration)
  return sendOrder(cli, { order: 'maintenance', host, forMs: duration.ms, reason: options.reason })
}
