import { Command } from 'commander'
import type { Cli } from '../cli.ts'
import { sendOrder } from '../orders.ts'

export function lockoutCommand(cli: Cli): Command {
  const lockout = new Command('lockout').description('manage hosts that have reached their power cycle limit')
  lockout
    .command('clear')
    .description('let the watchdog try again; resets the power cycle count for this outage')
    .argument('<host>')
    .action(async (host: string) => cli.setExitStatus(await sendOrder(cli, { order: 'clear-lockout', host })))
  return lockout
}
