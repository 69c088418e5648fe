import type { AlertNames } from '../../alert-catalog/names.ts'
import { readChoice } from '../../assessment/assess.ts'
import type { Hold } from '../../codes.ts'
import type {
  ApplicationReport,
  ApplicationStatus,
  RestartEvidence,
  RestartOutlook,
} from '../../state/features/applications.ts'
import { decideRestart, isSparedAsNameServer, listReasons } from './restart.ts'

// This file predicts what the failure of an application would lead to.

const ALREADY_TRIED = { code: 'tried', sentence: 'The restart for this outage has failed or was cancelled.' }
const UNANNOUNCED = { code: 'unannounced', sentence: 'The warning that announces a restart would reach no channel.' }

function assume(application: RestartEvidence['applications'][number], isDown: boolean) {
  return { ...application, isDown, isOverdue: isDown, isAnswering: !isDown }
}

/** Asks the real decision what would happen if the application at `index` were down. Restarts must be allowed. */
export function predictRestart(evidence: RestartEvidence, index: number, globalHold: Hold | undefined): RestartOutlook {
  const alone = {
    isNameServer: evidence.isNameServer,
    applications: evidence.applications.map((each, position) => assume(each, position === index)),
  }
  const needsOthers = listReasons(alone).length === 0 || isSparedAsNameServer(alone)
  const wasTried = evidence.restart?.stage === 'cancelled' || evidence.applications[index]?.isUncured
  if (wasTried) return { needsOthers, hold: ALREADY_TRIED }
  const applications = evidence.applications.map((each, position) =>
    needsOthers || position === index ? assume(each, true) : each,
  )
  const decision = decideRestart({ ...evidence, applications, restart: undefined }, globalHold)
  return { needsOthers, hold: 'hold' in decision ? decision.hold : undefined }
}

const APPLICATION_ALERTS = [
  'PveApplicationDown',
  'PveApplicationMissing',
  'PveApplicationRestart',
] as const satisfies AlertNames
export type ApplicationAlertName = (typeof APPLICATION_ALERTS)[number]

/** `label` fits into a row, and `sentence` explains it. */
export type FailureOutlook = { readonly label: string; readonly sentence: string; readonly rings: boolean }

/**
 * `restart` is undefined unless restarts are allowed. `isDelivered` reports whether an alert would reach a channel.
 * `PveApplicationDown` rings with either value of `alerts.ring`, and also in dry-run mode and during a pause.
 */
export function predictFailure(
  report: ApplicationReport,
  application: ApplicationStatus,
  restart: RestartOutlook | undefined,
  isDelivered: (name: ApplicationAlertName) => boolean,
): FailureOutlook {
  const silence = explainSilence(report, application)
  if (silence !== undefined) return { label: 'Silent', sentence: silence, rings: false }
  const outlook = predictResponse(report, application, restart, isDelivered)
  if (report.excuse?.code !== 'hung') return outlook
  return {
    ...outlook,
    sentence: `${outlook.sentence} While the guest is hung, the watchdog reports the guest instead.`,
  }
}

/** Predicts what follows once an application is down, whether or not it is being probed now. */
export function predictResponse(
  report: ApplicationReport,
  application: ApplicationStatus,
  restart: RestartOutlook | undefined,
  isDelivered: (name: ApplicationAlertName) => boolean,
): FailureOutlook {
  const ringsNow = readChoice(application, report) === 'ring'
  if (restart === undefined) return describeAlert(ringsNow, isDelivered)
  const { needsOthers } = restart
  const hold = restart.hold ?? (isDelivered('PveApplicationRestart') ? undefined : UNANNOUNCED)
  const ringsAfterRestart = readChoice(application, { restart: { stage: 'failed' } }) === 'ring'
  if (hold === undefined && !needsOthers) {
    if (!ringsAfterRestart && isDelivered('PveApplicationMissing')) {
      const sentence = 'A failure restarts the guest, and gives a warning if that does not help.'
      return { label: 'Restarts guest, then warns', sentence, rings: false }
    }
    const rings = ringsAfterRestart && isDelivered('PveApplicationDown')
    const sentence = `A failure restarts the guest${rings ? ', and rings if that does not help' : ''}.`
    return { label: rings ? 'Restarts guest, then rings' : 'Restarts guest', sentence, rings }
  }
  const wouldRestartFail = !needsOthers && (hold === UNANNOUNCED || hold?.code === 'daily-budget')
  const alert = describeAlert(wouldRestartFail ? ringsAfterRestart : ringsNow, isDelivered)
  const [label, sentence] =
    hold === undefined
      ? ['restarts if all fail', 'The guest is restarted if all its applications are down.']
      : [
          hold.code === 'dry-run' ? 'no restart in dry-run' : 'no restart now',
          `The guest would not be restarted. ${hold.sentence}`,
        ]
  return { label: `${alert.label}, ${label}`, sentence: `${alert.sentence} ${sentence}`, rings: alert.rings }
}

function explainSilence({ excuse, notWatched }: ApplicationReport, { state, isUnchecked }: ApplicationStatus) {
  if (state === 'ignored') return 'You have stopped watching it.'
  if (state === 'learning') return 'It is watched once it has responded for an hour, or you let it ring.'
  if (state === 'down' || state === 'failing' || excuse?.code === 'hung') return undefined
  return (excuse ?? notWatched)?.sentence ?? (isUnchecked ? 'It cannot be probed now.' : undefined)
}

function describeAlert(rings: boolean, isDelivered: (name: ApplicationAlertName) => boolean): FailureOutlook {
  if (!isDelivered(rings ? 'PveApplicationDown' : 'PveApplicationMissing'))
    return { label: 'Silent', sentence: 'Its alert is silenced, ignored or disabled, or has no channel.', rings: false }
  if (rings) return { label: 'Rings', sentence: 'A failure rings.', rings }
  return { label: 'Only warns', sentence: 'A failure gives one warning, and does not ring.', rings }
}
