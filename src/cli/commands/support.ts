import { Command } from 'commander'
import type { Cli } from '../cli.ts'

export function supportCommand(cli: Cli): Command {
  return new Command('support')
    .description('write a file for a bug report, without secrets or names; nothing is sent anywhere')
    .argument('<file>', 'the file to create')
    .requiredOption('--device <name>', 'record what this power device or UPS answers, without switching anything')
    .action(async (file: string, options: { readonly device: string }) => {
      const { reportDevice } = await import('../support-device.ts')
      cli.setExitStatus(await reportDevice(cli, file, options.device))
    })
}
