import type { Hold } from '../../codes.ts'
import type { Application, ApplicationReport, ApplicationStatus } from '../../state/features/applications.ts'
import { findAbsence, findAllowanceMs } from './allowances.ts'
import {
  findDown,
  findRelapse,
  hasAnsweredInThisRun,
  isOnlyLooping,
  isProvenDown,
  listLearning,
  listWatched,
  mayBeStarting,
  measureFailingMs,
} from './health.ts'
import { listApplications } from './listing.ts'
import { findDnsToMarkEssential } from './name-servers.ts'
import { withName } from './names.ts'
import { judgeOutsideNames } from './outside-names.ts'
import { buildApplicationUrl, formatApplication } from './ports.ts'
import { chooseProtocol, findShallowAnswer, isRedirectToDeadPort } from './protocols.ts'
import { isUncured, mayRestart, type WatchedGuest } from './restart-evidence.ts'

/** Describes the applications of a guest. `lastingBlocker` is the reason why it would never be restarted. */
export function buildApplicationReport(watched: WatchedGuest, lastingBlocker: Hold | undefined): ApplicationReport {
  const { policy, record, observations } = watched
  const { address, network, excuse, restartHold, restartWait } = observations
  const applications = [
    ...listApplications(watched).map((application) => toStatus(watched, application, getState(watched, application))),
    ...listLearning(watched).map((application) => toStatus(watched, withName(record, application), 'learning')),
  ]
  return {
    applications: applications.sort((a, b) => a.port - b.port),
    address,
    isAddressConfirmed: address === undefined || network?.addresses.includes(address) === true,
    lostAddress: record.lostAddress?.address,
    notWatched: explainNotWatched(watched),
    excuse,
    downAfterMs: policy.downAfterMs,
    mayRestart: mayRestart(watched),
    isRestartConfigured: policy.mayRestart !== undefined,
    consentMarksDns: findDnsToMarkEssential(watched) !== undefined,
    restart: record.restart,
    isRebootOutstanding: record.rebootRequestedS !== undefined,
    restartedOutageMs: record.restartedOutageMs,
    restartHold: lastingBlocker ?? restartHold,
    restartWait: record.restart?.stage === 'announced' ? restartWait : undefined,
  }
}

function getState(watched: WatchedGuest, { id, isIgnored }: Application): ApplicationStatus['state'] {
  const { excuse, health } = watched.observations
  if (isIgnored) return 'ignored'
  if (findDown(watched, id) !== undefined) return 'down'
  if (excuse !== undefined || !watched.guest.running) return 'unknown'
  return ({ answered: 'up', failed: 'failing', unknown: 'unknown' } as const)[health[id]?.reply.outcome ?? 'unknown']
}

function toStatus(
  watched: WatchedGuest,
  application: Application,
  state: ApplicationStatus['state'],
): ApplicationStatus {
  const { id } = application
  const { excuse, health, backup } = watched.observations
  const isProbed = watched.guest.running === true && (excuse === undefined || backup !== undefined)
  const reply = state === 'ignored' ? undefined : health[id]?.reply
  const stall = watched.record.stalls?.find((each) => each.id === id)
  const isLooping = isOnlyLooping(watched, id)
  const outsideNames = state === 'up' ? judgeOutsideNames(watched, id) : undefined
  const replyDetail = outsideNames === 'failed' ? 'it responds, but does not resolve outside names' : reply?.detail
  const detail = isLooping ? 'it responds only now and then, as in a restart loop' : replyDetail
  return {
    ...application,
    protocol: chooseProtocol(watched.record, application),
    title: formatApplication(application),
    url: buildApplicationUrl(application, watched.observations.address),
    state,
    detail: state === 'unknown' && excuse !== undefined ? excuse.sentence : detail,
    isDetailGood: !isLooping && reply?.outcome === 'answered',
    isRefused: reply?.isRefused,
    down: findDown(watched, id),
    watchesOnly: findShallowAnswer(watched, application),
    isRedirectToDeadPort: isRedirectToDeadPort(watched, application),
    history: watched.record.history?.[id],
    downAfterMs: findAllowanceMs(watched, id),
    isDownAfterConfigured: application.origin === 'configured' || watched.policy.downAfterMs !== undefined,
    isUncured: isUncured(watched.record, findDown(watched, id)),
    isProvenDown: isProvenDown(watched, id),
    failedForMs: measureFailingMs(watched, id),
    absentSince: findAllowanceMs(watched, id) === undefined ? findAbsence(watched, id)?.since : undefined,
    relapse: findRelapse(watched, id),
    isAnswering: isProbed && reply?.outcome === 'answered' && backup?.failingSince[id] === undefined,
    hasAnsweredSinceBoot: hasAnsweredInThisRun(watched, id),
    isStarting: mayBeStarting(watched, id),
    isStalled: stall?.isReported,
    hungBackup: stall?.isDown &&
      stall.lostStorage && { storage: stall.lostStorage.name, sinceMs: Math.round(stall.since.wallMs) },
    outsideNames,
    isUnchecked: excuse === undefined && reply?.outcome === 'unknown',
  }
}

function explainNotWatched(watched: WatchedGuest): Hold | undefined {
  const { guest, policy, record, observations } = watched
  const { address, addressProblem, excuse, scan } = observations
  const applications = listWatched(watched)
  if (applications.length > 0)
    return record.down.length > 0 || applications.some(({ host }) => host !== undefined) ? undefined : addressProblem
  if (!policy.discovers) return { code: 'off', sentence: '`applications.discover` is off, and none has been added.' }
  if (guest.running === false) return { code: 'stopped', sentence: 'The guest is stopped.' }
  if (scan === undefined) return excuse ?? { code: 'unread', sentence: 'Its ports have not been tried yet.' }
  if (addressProblem !== undefined) return addressProblem
  if (listLearning(watched).length > 0)
    return { code: 'learning', sentence: 'An application is watched once it has responded for an hour.' }
  if (record.applications.length > 0)
    return { code: 'ignored', sentence: 'You have stopped watching its applications.' }
  return scan.isReachable
    ? { code: 'nothing-found', sentence: `None of the common web ports responds at ${address}.` }
    : { code: 'unreachable', sentence: `${address} is out of the watchdog’s reach, or a firewall drops its probes.` }
}
