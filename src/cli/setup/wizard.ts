import { defaultGateway } from '../../app/default-gateway.ts'
import { proposeSettings } from '../../app/setup/proposals.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { turnOffDryRun } from './act-mode.ts'
import { askAboutApplications } from './application-answers.ts'
import { chooseApplicationDiscovery } from './applications.ts'
import { listUnwatchedStorages } from './backup-server.ts'
import { SetupAbortedError } from './dialogue.ts'
import { type FinishOptions, finishSetup } from './finish.ts'
import { askLastQuestions, finishFirstSetup, mayAskRunningWatchdog } from './first-evening.ts'
import { chooseGuestRepairs } from './guest-repairs.ts'
import { askForHosts } from './hosts.ts'
import { recordInstalledRepairs } from './node-package.ts'
import { applyRingOption } from './notifications.ts'
import { askAboutOffers, offerOptionalSteps } from './offers.ts'
import { SETUP_STEPS, type SetupStep } from './options.ts'
import { chooseOwnGuest } from './own-guest.ts'
import { chooseClusterOptions, markLocalHost } from './proxmox.ts'
import { requireRunningWatchdog } from './running-watchdog.ts'
import { suggestServiceInstall } from './service-commands.ts'
import type { SetupSession } from './session.ts'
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
  const previousConfiguration = session.configuration()
  if (options.ring !== undefined) applyRingOption(session, options.ring)
  if (options.afterGrant === true) {
    if (mayAskRunningWatchdog(session)) return askLastQuestions(session, runUninterrupted)
    throw new SetupAbortedError(
      'usage',
      '--after-grant asks questions. Run it in a terminal, without --yes and --no-start.',
    )
  }
  if (onlyStep === 'act') {
    await requireRunningWatchdog(session)
    if (mayAskRunningWatchdog(session)) await askAboutApplications(session)
    const question = await turnOffDryRun(session)
    await chooseOwnGuest(session, true)
    const display = { showPageUrl: false, showStatus: false }
    return finishSetup(session, { previousConfiguration, ...question, ...display, runUninterrupted })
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
  const selectedSteps = new Set(steps)
  const hadCluster = previousConfiguration.proxmox.length > 0
  const isOnlyForToken = onlyStep === 'proxmox' && hadCluster && dialogue.has('replaceToken')
  for (const step of SETUP_STEPS) {
    if (selectedSteps.has(step)) await runStep(session, step, onlyStep !== undefined)
    if (step !== 'hosts') continue
    if (isNew && draft.entries(['hosts']).length === 0) await askForHosts(session)
    if (isNew) proposeSettings(draft, 'first-hosts', { gateway: defaultGateway(), host: session.localHostName })
    if (options.runsOn !== undefined) markLocalHost(session, options.runsOn)
    if (options.repairsOn !== undefined) recordInstalledRepairs(session, options.repairsOn)
    const repairs = [...chooseApplicationDiscovery(session, hadCluster), ...chooseGuestRepairs(session, hadCluster)]
    const optionalSteps = onlyStep === undefined ? await offerOptionalSteps(session, selectedSteps) : []
    await askAboutOffers(session, repairs, optionalSteps)
    await chooseClusterOptions(session, onlyStep === 'proxmox' && !isOnlyForToken)
  }
  await chooseOwnGuest(session, !isOnlyForToken && (steps.includes('proxmox') || steps.includes('power')))
  if (isNew && !dialogue.has('pagePort')) await chooseFreePort(session)
  if (steps.includes('page')) setPageUrl(session, previousConfiguration)
  if (steps.includes('proxmox') && !selectedSteps.has('pbs') && (await listUnwatchedStorages(session)).length > 0)
    session.suggestedCommands.set('setup pbs', 'watches the Backup Server that the cluster uses')
  dialogue.print('heading', 'Review')
  const finish = isNew && onlyStep === undefined && mayAskRunningWatchdog(session) ? finishFirstSetup : finishSetup
  return finish(session, {
    previousConfiguration,
    confirmByDefault: true,
    showPageUrl: isNew || steps.includes('page'),
    showStatus: isNew || onlyStep === undefined,
    runUninterrupted,
  })
}
