import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { sendOrder } from '../orders.ts'

export function devicesCommand(cli: Cli): Command {
  const devices = new Command('devices').description('manage power devices')
  devices
    .command('accept')
    .description('trust a replacement device in place of the original')
    .argument('<device>')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (device: string, options: { yes?: boolean }) =>
      cli.setExitStatus(await acceptDevice(cli, device, options)),
    )
  return devices
}

async function acceptDevice(cli: Cli, device: string, options: { readonly yes?: boolean }): Promise<ExitStatus> {
  const { confirm } = await import('../confirm.ts')
  const confirmation = await confirm(
    cli,
    `The watchdog will accept the new device as ${device} and assume that its outlets power the same hosts as before.`,
    options.yes === true,
  )
  return confirmation.ok ? sendOrder(cli, { order: 'accept-device', device }) : fail(cli, confirmation)
}
