import { inspectMachine } from '../../app/configuration/machine-facts.ts'
import { addServiceEnvironment } from '../../app/configuration/systemd-service.ts'
import { defaultGateway } from '../../app/default-gateway.ts'
import { readArpTable } from '../../app/setup/arp-table.ts'
import { findInstallation } from '../../app/setup/installation.ts'
import { readPendingToken } from '../../app/setup/pending-token.ts'
import { proposeSettings } from '../../app/setup/proposals.ts'
import { definedVariableNames } from '../../config/environment/variables.ts'
import { SETUP_BLOCKERS } from '../../core/variable-advice.ts'
import { type Cli, fail } from '../cli.ts'
import { listLocalNetworks } from '../discover-network.ts'
import { type ExitStatus, exitCode } from '../exit-codes.ts'
import { turnOffDryRun } from './act-mode.ts'
import { chooseApplicationDiscovery } from './applications.ts'
import { listUnwatchedStorages, setUpBackupServer } from './backup-server.ts'
import { Dialogue, type Prompts, SetupAbortedError, StepSkippedError, splitList } from './dialogue.ts'
import { setUpDocker } from './docker.ts'
import { type FinishOptions, finishSetup } from './finish.ts'
import { chooseGuestRepairs } from './guest-repairs.ts'
import { recordInstalledRepairs } from './node-package.ts'
import { applyRingOption, removeChannel, setUpNotifications } from './notifications.ts'
import { askAboutOffers } from './offers.ts'
import {
  OPTIONS_BY_OPTIONAL_STEP,
  resolveStepName,
  SETUP_STEPS,
  type SetupOptions,
  type SetupStep,
  type StepArgument,
} from './options.ts'
import { chooseOwnGuest } from './own-guest.ts'
import { removePowerDevice, setUpPower } from './power.ts'
import { askForHosts, chooseClusterOptions, markLocalHost, setUpProxmox } from './proxmox.ts'
import { removeNode, replaceNode } from './replace-node.ts'
import { suggestServiceInstall } from './service-commands.ts'
import { type SetupEnvironment, SetupSession } from './session.ts'
import { findLoneNode, setUpSsh } from './ssh.ts'
import { setUpThresholds } from './thresholds.ts'
import { removeUps, setUpUps } from './ups.ts'
import { chooseFreePort, setPageUrl, setUpWebUi } from './web-ui.ts'

const STEP_DEFINITIONS: Readonly<
  Record<SetupStep, readonly [title: string, run: (session: SetupSession, isAlone: boolean) => Promise<void>]>
> = {
  proxmox: [
    'Proxmox',
    (session) =>
      session.options.replace === undefined ? setUpProxmox(session) : replaceNode(session, session.options.replace),
  ],
  notifications: ['Notifications', setUpNotifications],
  power: ['Power', setUpPower],
  ups: ['UPS', setUpUps],
  ssh: ['SSH access', setUpSsh],
  // In a run with several steps, options such as --password-file are for Proxmox VE and must not reach another server.
  pbs: [
    'Backup Server',
    (session, isAlone) => setUpBackupServer(session, isAlone ? session.dialogue : session.dialogue.withoutOptions()),
  ],
  page: ['Web page', setUpWebUi],
  thresholds: ['Thresholds', setUpThresholds],
  docker: ['Docker hosts', setUpDocker],
}

const STEPS_ON_REQUEST: readonly SetupStep[] = ['thresholds', 'docker']

/** The action of `--remove` in each step that accepts it. These steps also accept `--replace`. */
const REMOVERS: Readonly<Partial<Record<SetupStep | 'act', (session: SetupSession, name: string) => void>>> = {
  proxmox: removeNode,
  notifications: removeChannel,
  power: removePowerDevice,
  ups: removeUps,
}

const DISCOVERY_TIMEOUT_MS = 3_000
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Implements `setup`. Without `prompts`, every answer must come from the options. */
export async function runSetup(
  cli: Cli,
  stepArgument: StepArgument | undefined,
  options: SetupOptions,
  prompts: Prompts | undefined,
  surroundings: SetupEnvironment = {
    machine: inspectMachine(),
    networks: listLocalNetworks(DISCOVERY_TIMEOUT_MS),
    readMacAddresses: readArpTable,
  },
): Promise<ExitStatus> {
  const onlyStep = stepArgument && resolveStepName<SetupStep | 'act'>(stepArgument)
  const skippedSteps = splitList(options.skip ?? '').map(resolveStepName)
  const unknownStep = skippedSteps.find((name) => !Object.hasOwn(STEP_DEFINITIONS, name))
  if (unknownStep !== undefined) {
    return fail(cli, { exit: 'usage', sentence: `--skip ${unknownStep}: expected one of ${SETUP_STEPS.join(', ')}.` })
  }
  const conflict = findOptionConflict(onlyStep, options, skippedSteps)
  if (conflict !== undefined) return fail(cli, { exit: 'usage', sentence: conflict })
  const found = findInstallation(cli.globalOptions().config, cli.env)
  if (!found.ok) return fail(cli, { exit: 'noPermission', sentence: found.sentence })
  const { installation } = found
  addServiceEnvironment(installation.file, cli.env)
  const overridingVariable = definedVariableNames(cli.env).find((name) => SETUP_BLOCKERS.includes(name))
  if (overridingVariable !== undefined) {
    const sentence = `The environment variable ${overridingVariable} is set and would override the configuration that setup writes. Either keep using environment variables, or unset them and enter the hosts and the power strip in setup.`
    return fail(cli, { exit: 'configuration', sentence })
  }
  if (installation.original === undefined && onlyStep !== undefined && onlyStep !== 'proxmox') {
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
    const steps = SETUP_STEPS.filter(
      (step) => (onlyStep ? step === onlyStep : !STEPS_ON_REQUEST.includes(step)) && !skippedSteps.includes(step),
    )
    return await runWizard(
      new SetupSession(cli, options, dialogue, installation, surroundings),
      steps,
      onlyStep,
      uninterrupted,
    )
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

/** Explains why an option that takes something away would have no effect in this run. */
function findOptionConflict(
  onlyStep: SetupStep | 'act' | undefined,
  { remove, replace, replaceToken }: SetupOptions,
  skippedSteps: readonly string[],
): string | undefined {
  if (replaceToken && ((onlyStep ?? 'proxmox') !== 'proxmox' || skippedSteps.includes('proxmox')))
    return '--replace-token replaces the token of a Proxmox VE cluster. Run: proxmox-watchdog setup proxmox --replace-token'
  if (remove === undefined && replace === undefined) return undefined
  if (remove !== undefined && (replace !== undefined || replaceToken))
    return '--remove cannot be combined with --replace or --replace-token.'
  if (onlyStep !== undefined && REMOVERS[onlyStep] !== undefined && !skippedSteps.includes(onlyStep)) return undefined
  const flag = remove === undefined ? '--replace' : '--remove'
  return `${flag} needs one of the steps ${Object.keys(REMOVERS).join(', ')}, as in: setup power ${flag} strip`
}

async function runWizard(
  session: SetupSession,
  steps: readonly SetupStep[],
  onlyStep: SetupStep | 'act' | undefined,
  runUninterrupted: FinishOptions['runUninterrupted'],
): Promise<ExitStatus> {
  const { dialogue, draft, installation, options } = session
  dialogue.print('title', 'proxmox-watchdog setup')
  const previousConfiguration = session.configuration()
  if (options.ring !== undefined) applyRingOption(session, options.ring)
  if (onlyStep === 'act') {
    const { isReadyForActMode } = await turnOffDryRun(session)
    await chooseOwnGuest(session, true)
    const question = isReadyForActMode
      ? 'Allow the watchdog to take action?'
      : 'Allow the watchdog to take action anyway?'
    return finishSetup(session, {
      previousConfiguration,
      question,
      confirmByDefault: isReadyForActMode,
      showPageUrl: false,
      showStatus: false,
      runUninterrupted,
    })
  }
  if (onlyStep !== undefined && options.remove !== undefined) {
    REMOVERS[onlyStep]?.(session, options.remove)
    const display = { showPageUrl: false, showStatus: false }
    return finishSetup(session, { previousConfiguration, confirmByDefault: true, ...display, runUninterrupted })
  }
  const isNew = installation.original === undefined
  if (dialogue.canPrompt)
    dialogue.print('plain', `You can review ${installation.file} before it is saved. Press Ctrl-C to cancel.`)
  if (isNew) suggestServiceInstall(session)
  let selectedSteps = steps
  for (const step of SETUP_STEPS) {
    if (step === 'power' && onlyStep === undefined) selectedSteps = await chooseOptionalSteps(session, steps)
    if (selectedSteps.includes(step)) await runStep(session, step, onlyStep !== undefined)
    if (step !== 'proxmox') continue
    if (isNew && draft.entries(['hosts']).length === 0) await askForHosts(session)
    if (isNew) proposeSettings(draft, 'first-hosts', { gateway: defaultGateway(), host: session.localHostName })
    if (options.runsOn !== undefined) markLocalHost(session, options.runsOn)
    if (options.repairsOn !== undefined) recordInstalledRepairs(session, options.repairsOn)
    const hadCluster = previousConfiguration.proxmox.length > 0
    await askAboutOffers(session, [
      ...chooseGuestRepairs(session, hadCluster),
      ...chooseApplicationDiscovery(session, hadCluster),
    ])
    await chooseClusterOptions(session, onlyStep === 'proxmox')
  }
  await chooseOwnGuest(session, steps.includes('proxmox') || steps.includes('power'))
  if (isNew && options.pagePort === undefined) await chooseFreePort(session)
  if (steps.includes('page')) setPageUrl(session, previousConfiguration)
  if (steps.includes('proxmox') && !selectedSteps.includes('pbs') && (await listUnwatchedStorages(session)).length > 0)
    session.suggestedCommands.set('setup pbs', 'watches the Backup Server that the cluster uses')
  dialogue.print('heading', 'Review')
  return finishSetup(session, {
    previousConfiguration,
    confirmByDefault: true,
    showPageUrl: isNew || steps.includes('page'),
    showStatus: isNew || onlyStep === undefined,
    runUninterrupted,
  })
}

/** Shows a single prompt for all optional steps that were not enabled by an option, and returns the steps to run. */
async function chooseOptionalSteps(
  session: SetupSession,
  allSteps: readonly SetupStep[],
): Promise<readonly SetupStep[]> {
  const { dialogue } = session
  const offersServer = dialogue.canPrompt && (await listUnwatchedStorages(session)).length > 0
  const steps = allSteps.filter((step) => step !== 'pbs' || offersServer)
  const loneNode = findLoneNode(session)
  const timerHint = loneNode === undefined ? '' : `so that ${loneNode} can reset itself after a hang, and `
  const choices = [
    { value: 'power', label: 'A smart strip, plug, PDU or BMC', hint: 'to power-cycle a dead host' },
    { value: 'ups', label: 'A UPS', hint: 'to shut down hosts during a power failure' },
    { value: 'ssh', label: 'SSH access', hint: `${timerHint}for rolling updates and the node package` },
    { value: 'pbs', label: 'The cluster’s Backup Server', hint: 'to check its snapshots, jobs and datastores' },
  ] as const
  const offeredChoices = choices.filter(
    ({ value }) => steps.includes(value) && !dialogue.hasAnyOption(...OPTIONS_BY_OPTIONAL_STEP[value]),
  )
  if (offeredChoices.length === 0) return steps
  const message = 'What else do you want to set up? (Space to select, Enter to continue)'
  // A watchdog usually runs on its lone node, and could not turn that on again.
  const shownChoices = offeredChoices.filter(({ value }) => value !== 'power' || loneNode === undefined)
  const defaults = { initialValue: [], unattendedDefault: [] }
  const selectedSteps = shownChoices.length === 0 ? [] : await dialogue.multiselect(message, shownChoices, defaults)
  const declinedSteps: readonly SetupStep[] = offeredChoices
    .map(({ value }) => value)
    .filter((step) => !selectedSteps.includes(step))
  return steps.filter((step) => !declinedSteps.includes(step))
}

async function runStep(session: SetupSession, step: SetupStep, isAlone: boolean): Promise<void> {
  const [title, run] = STEP_DEFINITIONS[step]
  session.dialogue.print('heading', title)
  const undo = session.checkpoint()
  try {
    await run(session, isAlone)
  } catch (error) {
    if (!(error instanceof StepSkippedError)) throw error
    undo()
  }
}
