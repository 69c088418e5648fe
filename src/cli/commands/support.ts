import { Command, Option } from 'commander'
import type { Cli } from '../cli.ts'
import type { NightOptions } from '../support-night.ts'

const EXAMPLES = `
Examples:
  proxmox-watchdog support support.json --since 24h
  proxmox-watchdog support strip.json --device strip`

export function supportCommand(cli: Cli): Command {
  const device = new Option(
    '--device <name>',
    'instead, record the responses of this power device or UPS, without switching anything',
  ).conflicts(['since', 'journals'])
  return new Command('support')
    .description('report a fault or a device in one file, without secrets or names; nothing is sent anywhere')
    .argument('<file>', 'the file to create')
    .option('--since <duration>', 'how far back the file goes (default: 24h)')
    .option('--sentences', 'add the text of events, messages, reasons and errors, which may contain names')
    .option('--journals', 'add the last lines of the nodes’ journals, which may contain names')
    .addOption(device)
    .addHelpText('after', EXAMPLES)
    .action(async (file: string, options: NightOptions & { readonly device?: string }) => {
      if (options.device === undefined) {
        const { reportNight } = await import('../support-night.ts')
        return cli.setExitStatus(await reportNight(cli, file, options))
      }
      const { reportDevice } = await import('../support-device.ts')
      cli.setExitStatus(await reportDevice(cli, file, options.device, options.sentences))
    })
}
