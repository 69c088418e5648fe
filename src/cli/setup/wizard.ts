import { defaultGateway } from '../../app/default-gateway.ts'
import { proposeSettings } from '../../app/setup/proposals.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { turnOffDryRun } from './act-mode.ts'
import { chooseApplicationDiscovery } from './applications.ts'
import { listUnwatchedStorages } from './backup-server.ts'
import { type FinishOptions, finishSetup } from './finish.ts'
import { chooseGuestRepairs } from './guest-repairs.ts'
import { recordInstalledRepairs } from './node-package.ts'
import { applyRingOption } from './notifications.ts'
import { askAboutOffers } from './offers.ts'
import { OPTIONS_BY_OPTIONAL_STEP, SETUP_STEPS, type SetupStep } from './options.ts'
import { chooseOwnGuest } from './own-guest.ts'
import { askForHosts, chooseClusterOptions, markLocalHost } from './proxmox.ts'
import { suggestServiceInstall } from './service-commands.ts'
import type { SetupSession } from './session.ts'
import { findLoneNode } from './ssh.ts'
import { REMOVERS, runStep } from './steps.ts'
import { chooseFreePort, setPageUrl } from './web-ui.ts'

/** Asks the questions of the steps in their order, and saves the answers. */
export async function runWizard(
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
