import { inspectMachine } from '../../app/configuration/machine-facts.ts'
import { addServiceEnvironment } from '../../app/configuration/systemd-service.ts'
import { readArpTable } from '../../app/setup/arp-table.ts'
import { findInstallation } from '../../app/setup/installation.ts'
import { readPendingToken } from '../../app/setup/pending-token.ts'
import { definedVariableNames } from '../../config/environment/variables.ts'
import { SETUP_BLOCKERS } from '../../core/variable-advice.ts'
import { type Cli, fail } from '../cli.ts'
import { listLocalNetworks } from '../discover-network.ts'
import { type ExitStatus, exitCode } from '../exit-codes.ts'
import { Dialogue, type Prompts, SetupAbortedError, splitList } from './dialogue.ts'
import type { FinishOptions } from './finish.ts'
import { isInterrupted, resumeFirstSetup } from './first-evening.ts'
import { hasNoOptions, runMenu } from './menu/menu.ts'
import { SETUP_STEPS, type SetupOptions, type SetupStep, type StepArgument } from './options.ts'
import { type SetupEnvironment, SetupSession } from './session.ts'
import { REMOVERS, STEP_DEFINITIONS, STEPS_ON_REQUEST } from './steps.ts'
import { runWizard } from './wizard.ts'

const DISCOVERY_TIMEOUT_MS = 3_000
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Implements `setup`. Without `prompts`, every answer must come from the options. */
export async function runSetup(
  cli: Cli,
  onlyStep: StepArgument | undefined,
  options: SetupOptions,
  prompts: Prompts | undefined,
  surroundings: SetupEnvironment = {
    machine: inspectMachine(),
    networks: listLocalNetworks(DISCOVERY_TIMEOUT_MS),
    readMacAddresses: readArpTable,
  },
): Promise<ExitStatus> {
  const skippedSteps = splitList(options.skip ?? '')
  const unknownStep = skippedSteps.find((name) => !Object.hasOwn(STEP_DEFINITIONS, name))
  if (unknownStep !== undefined) {
    const advice =
      unknownStep === 'updates' ? 'this step is now called ssh' : `expected one of ${SETUP_STEPS.join(', ')}`
    return fail(cli, { exit: 'usage', sentence: `--skip ${unknownStep}: ${advice}.` })
  }
  const conflict = findOptionConflict(onlyStep, options, skippedSteps)
  if (conflict !== undefined) return fail(cli, { exit: 'usage', sentence: conflict })
  const found = findInstallation(cli.globalOptions().config, cli.env)
  if (!found.ok)
    return fail(cli, { exit: found.code === 'permission' ? 'noPermission' : 'configuration', sentence: found.sentence })
  const { installation } = found
  addServiceEnvironment(installation.file, cli.env)
  const overridingVariable = definedVariableNames(cli.env).find((name) => SETUP_BLOCKERS.includes(name))
  if (overridingVariable !== undefined) {
    const sentence = `The environment variable ${overridingVariable} is set and would override the configuration that setup writes. Either keep using environment variables, or unset them and enter the hosts and the power strip in setup.`
    return fail(cli, { exit: 'configuration', sentence })
  }
  const needsConfiguration = options.afterGrant === true || (onlyStep !== undefined && onlyStep !== 'proxmox')
  if (installation.original === undefined && needsConfiguration) {
    return fail(cli, {
      exit: 'configuration',
      sentence: 'There is no configuration yet. Run `proxmox-watchdog setup` first.',
    })
  }

  const dialogue = new Dialogue(cli.terminal, options, prompts)
  const reportAbort = (sentence: string) => {
    const token = readPendingToken(installation, 'pbs') ?? readPendingToken(installation)
    const tokenNote = token === undefined ? '' : ` API token ${token.id} will be reused the next time you run setup.`
    dialogue.print(
      'error',
      installation.isWritten
        ? `${sentence}\nThe new configuration has already been saved.`
        : `${sentence}\nThe configuration was not changed.${tokenNote}`,
    )
  }
  let isWriting = false
  const onSignal = () => {
    if (isWriting) return
    installation.discard()
    reportAbort('Cancelled.')
    process.exit(exitCode('interrupted'))
  }
  const uninterrupted: FinishOptions['runUninterrupted'] = (work) => {
    isWriting = true
    return work().finally(() => {
      isWriting = false
    })
  }
  const discard = () => installation.discard()
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal)
  process.on('exit', discard)
  try {
    const isIncluded = (step: SetupStep) =>
      !STEPS_ON_REQUEST.includes(step) || (step === 'hosts' && dialogue.has('hosts'))
    const steps = SETUP_STEPS.filter(
      (step) => (onlyStep ? step === onlyStep : isIncluded(step)) && !skippedSteps.includes(step),
    )
    const session = new SetupSession(cli, dialogue.options, dialogue, installation, surroundings)
    dialogue.print('title', 'proxmox-watchdog setup')
    if (onlyStep === undefined && hasNoOptions(options) && dialogue.canPrompt && installation.original !== undefined)
      return await (isInterrupted(session) ? resumeFirstSetup : runMenu)(session, uninterrupted)
    const exit = await runWizard(session, steps, onlyStep, uninterrupted)
    warnOfUnusedOptions(cli, dialogue)
    return exit
  } catch (error) {
    const { syscall, path, code } = error as NodeJS.ErrnoException
    const isFileError = syscall !== undefined && path !== undefined
    if (!(error instanceof SetupAbortedError) && !isFileError) throw error
    reportAbort(error instanceof SetupAbortedError ? error.message : `Could not access ${path} (${code}).`)
    return error instanceof SetupAbortedError ? error.exit : 'cannotCreate'
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal)
    process.off('exit', discard)
    discard()
  }
}

/** This comes last, because an option such as `--password-file` may be needed even while the changes are saved. */
function warnOfUnusedOptions({ terminal }: Cli, dialogue: Dialogue): void {
  const flags = dialogue.listUnusedFlags()
  if (flags.length === 0) return
  terminal.err(
    `Warning: setup did not use ${flags.join(', ')}. An option has no effect if its step does not run or does not need it. \`proxmox-watchdog setup --help\` lists the options of each step.`,
  )
}

/** Explains why the options contradict each other or the step. */
function findOptionConflict(
  onlyStep: SetupStep | 'act' | undefined,
  { remove, replace, replaceToken, afterGrant }: SetupOptions,
  skippedSteps: readonly string[],
): string | undefined {
  if (afterGrant && onlyStep !== undefined)
    return '--after-grant cannot be combined with a step. Run: proxmox-watchdog setup --after-grant'
  if (replaceToken && ((onlyStep ?? 'proxmox') !== 'proxmox' || skippedSteps.includes('proxmox')))
    return '--replace-token replaces the token of a Proxmox VE cluster. Run: proxmox-watchdog setup proxmox --replace-token'
  if (remove === undefined && replace === undefined) return undefined
  if (remove !== undefined && (replace !== undefined || replaceToken))
    return '--remove cannot be combined with --replace or --replace-token.'
  const steps = Object.keys(REMOVERS).filter((step) => step !== 'hosts' || replace === undefined)
  if (onlyStep !== undefined && steps.includes(onlyStep) && !skippedSteps.includes(onlyStep)) return undefined
  const flag = remove === undefined ? '--replace' : '--remove'
  return `${flag} needs one of the steps ${steps.join(', ')}, as in: setup power ${flag} strip`
}
