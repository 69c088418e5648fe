import { Command } from 'commander'
import { formatCount } from '../../core/format.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { listTimeZoneNotes } from '../time-zones.ts'
import { reloadCommand } from './reload.ts'

type CheckOptions = { readonly strict?: boolean; readonly devices?: boolean }

export function configCommand(cli: Cli): Command {
  const config = new Command('config').description('check, show or reload the configuration')
  config
    .command('check')
    .description('report errors and risks in the configuration; exits with 0 only if there are no errors')
    .argument('[file]', 'the file to check; defaults to --config, or the file that the watchdog would load')
    .option('--strict', 'treat risks and warnings as errors')
    .option(
      '--devices',
      'query the power devices for outlet names, states and faults, without turning any outlet on or off',
    )
    .action(async (file: string | undefined, options: CheckOptions) =>
      cli.setExitStatus(await checkConfig(cli, file, options)),
    )
  config
    .command('show')
    .description(
      'print the effective configuration, including the environment and defaults; secret values are not shown',
    )
    .argument('[file]')
    .action(async (file: string | undefined) => cli.setExitStatus(await showConfig(cli, file)))
  config
    .command('schema')
    .description('print the JSON Schema of the configuration file, for editors')
    .action(async () => {
      const { renderJsonSchema } = await import('../../app/configuration/render.ts')
      cli.terminal.raw(renderJsonSchema())
      cli.setExitStatus('ok')
    })
  config.addCommand(reloadCommand(cli).description('the same as `proxmox-watchdog reload`'))
  return config
}

async function loadConfigFile(cli: Cli, file: string | undefined) {
  const { loadConfiguration } = await import('../../app/configuration/load.ts')
  const configFile = file ?? cli.globalOptions().config
  return loadConfiguration({ env: cli.env, file: configFile })
}

async function checkConfig(cli: Cli, file: string | undefined, options: CheckOptions): Promise<ExitStatus> {
  const { terminal } = cli
  const loaded = await loadConfigFile(cli, file)
  if (!loaded.ok) {
    const { formatProblems } = await import('../../config/problem.ts')
    return fail(cli, { exit: 'configuration', sentence: formatProblems(loaded.problems) })
  }
  const { findConfigurationRisks } = await import('../../config/risks/risks.ts')
  const { inspectMachine } = await import('../../app/configuration/machine-facts.ts')
  const { configuration, warnings } = loaded
  const { compareOutlets } = await import('../compare-outlets.ts')
  const { loadStoredState } = await import('../stored-state.ts')
  const state = await loadStoredState(configuration.stateDirectory)
  const { warnings: doubts, comparisonErrors } = await compareOutlets(configuration, state, options.devices === true)
  const machine = { ...inspectMachine(), unmatchedRunsIn: state.dependencies.site?.unmatchedRunsIn }
  const { toConfigurationWarning } = await import('../../core/risk-catalog/outputs.ts')
  const allRisks = [...doubts, ...findConfigurationRisks(configuration, machine).map(toConfigurationWarning)]
  const { hosts, powerDevices, references, alerting, mode } = configuration
  const counts = [
    formatCount(hosts.length, 'host'),
    formatCount(powerDevices.length, 'power device'),
    formatCount(references.length, 'reference'),
    formatCount(alerting.channels.length, 'channel'),
  ]
  terminal.out(`${configuration.file ?? 'The environment configuration'} is valid: mode ${mode}, ${counts.join(', ')}.`)
  for (const { sentence } of warnings) terminal.out(`warning: ${sentence}`)
  for (const { code, sentence, remedy } of allRisks) terminal.out(`risk: ${sentence} ${remedy} [${code}]`)
  const { listButtonNotes } = await import('../button-notes.ts')
  const notes = [
    ...comparisonErrors,
    ...listTimeZoneNotes(configuration),
    ...alerting.channels.flatMap(listButtonNotes),
  ]
  for (const sentence of notes) terminal.out(`note: ${sentence}`)
  return options.strict === true && allRisks.length + warnings.length > 0 ? 'configuration' : 'ok'
}

async function showConfig(cli: Cli, file: string | undefined): Promise<ExitStatus> {
  const loaded = await loadConfigFile(cli, file)
  if (!loaded.ok) {
    const { formatProblems } = await import('../../config/problem.ts')
    return fail(cli, { exit: 'configuration', sentence: formatProblems(loaded.problems) })
  }
  const { showConfiguration } = await import('../../app/configuration/render.ts')
  cli.terminal.raw(showConfiguration(loaded))
  return 'ok'
}
