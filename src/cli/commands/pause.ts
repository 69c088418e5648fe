import { Command } from 'commander'
import { parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { sendOrder } from '../orders.ts'

type Options = { readonly for?: string; readonly reason: string }

const DETAILS = `
While a host is paused, the watchdog does not:
  - power-cycle it, although a cycle in progress will finish
  - start its lost guests, or those that did not start at boot
  - reset its hung VMs, or restart a guest whose application is dead
  - start its failed Proxmox services
  - update it or test its recovery
  - take, roll back or remove snapshots for guest patching

Alerts, your own orders to start or switch something, and the node package continue.
Hosts will still be shut down in a power failure. To delay that shutdown, use \`ups postpone\`.

Examples:
  proxmox-watchdog pause --for 2h --reason "moving the rack"
  proxmox-watchdog pause pve2`

export function pauseCommand(cli: Cli): Command {
  return new Command('pause')
    .description('pause power cycles, the repairs of guests and services, updates and patching, for one host or all')
    .argument('[host]', 'default: every host')
    .option('--for <duration>', 'resume automatically after this time, such as 2h')
    .option('--reason <text>', 'the reason to record in the event history', 'by hand')
    .addHelpText('after', DETAILS)
    .action(async (host: string | undefined, options: Options) =>
      cli.setExitStatus(await sendPause(cli, host, options)),
    )
}

async function sendPause(cli: Cli, host: string | undefined, options: Options): Promise<ExitStatus> {
  const duration = options.for === undefined ? undefined : await parseDurationOption('--for', options.for)
  if (duration?.ok === false) return fail(cli, duration)
  return sendOrder(cli, { order: 'pause', target: host ?? '*', reason: options.reason, forMs: duration?.ms })
}
