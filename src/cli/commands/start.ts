import { Command } from 'commander'
import type { Cli } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { startLabRun } from './lab.ts'
import { run } from './run.ts'

/**
 * Defines the command behind `npm start`. It runs the watchdog, or a simulated cluster if there is no configuration at
 * all.
 */
export function startCommand(cli: Cli): Command {
  return new Command('start')
    .description(
      'run the watchdog if it is configured by a file or environment variables; otherwise start the lab (a simulated cluster)',
    )
    .option(
      '--strip <kind>',
      'ignore the configuration and start the lab with this kind of power device, such as shelly',
    )
    .action(async ({ strip }: { strip?: string }) => cli.setExitStatus(await startWatchdogOrLab(cli, strip)))
}

async function startWatchdogOrLab(cli: Cli, strip: string | undefined): Promise<ExitStatus> {
  const { existsSync } = await import('node:fs')
  const { detectConfigurationSource } = await import('../../config/locate.ts')
  const isConfigured =
    cli.globalOptions().config !== undefined || detectConfigurationSource(cli.env, existsSync) !== 'none'
  if (isConfigured && strip === undefined) return run(cli)
  return startLabRun(cli, { strip, tour: true, stay: cli.terminal.canPrompt })
}
