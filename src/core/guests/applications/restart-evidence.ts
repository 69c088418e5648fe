import { toRecordKey } from '../../alert-catalog/names.ts'
import type { ExternalFacts } from '../../cluster/external-facts.ts'
import { getGrantedPrivileges } from '../../cluster/granted-privileges.ts'
import { findLoss } from '../../cluster/guest-runs.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import type { Hold } from '../../codes.ts'
import {
  describeService,
  getDependencies,
  isWatchdogGuest,
  listServices,
  listServicesAt,
} from '../../dependencies/queries.ts'
import { formatGuestName } from '../../format.ts'
import {
  type ApplicationRecord,
  type ApplicationRestart,
  type DownApplication,
  findFailedRestart,
  type GuestApplications,
  type RestartAnnouncement,
  type RestartEvidence,
} from '../../state/features/applications.ts'
import type { State } from '../../state/types.ts'
import { DAY_MS, elapsedMs, MINUTE_MS } from '../../time.ts'
import { findClusterResetBlocker, isExcludedFromRecovery } from '../recover.ts'
import { checkCrashLoop } from '../start/crash-loops.ts'
import { findExcuse, INTERRUPTED, isWithoutNodeOrPower, type Surroundings } from './excuses.ts'
import {
  findDown,
  findLatestFailureMs,
  hasAnsweredInThisRun,
  isOnlyLooping,
  isOverdue,
  listWatched,
  wasUnavailableInThisRun,
} from './health.ts'
import { isNameServer, isNameServerTag } from './name-servers.ts'
import { DNS_PORT } from './ports.ts'
import { findRedirectTarget } from './protocols.ts'

// This file reduces the state of a cluster to the facts that the restart of a guest rests on.

/** A failure in another guest that began this much earlier may have the same cause, or be the cause. */
const RELATED_FAILURE_MS = 15 * MINUTE_MS

export type WatchedGuest = GuestApplications & { readonly guest: GuestModel }

export type FailedGuest = { readonly guest: GuestModel; readonly sinceMs: number }

export type RestartContext = Surroundings & {
  /** The result of `listFailedGuests`. */
  readonly failedGuests: readonly FailedGuest[]
  readonly isInternetAway: boolean
  readonly announcement?: RestartAnnouncement
}

export const mayRestart = ({ policy, record }: GuestApplications) => policy.mayRestart ?? record.mayRestart ?? false

export function listRecentRestarts({ record, now }: GuestApplications) {
  return record.restarts.filter((at) => elapsedMs(at, now) < DAY_MS)
}

/** The starts of a crashed container count towards its daily restarts. */
function countRecentCrashStarts({ guest, now }: WatchedGuest, { state, model }: Surroundings): number {
  const { history = [] } = state.guestRepairs[`${model.cluster}/${guest.id}`] ?? {}
  return history.filter(({ at, cause }) => cause === 'crash' && elapsedMs(at, now) < DAY_MS).length
}

export function collectRestartEvidence(watched: WatchedGuest, context: RestartContext): RestartEvidence {
  const { guest, record, observations, now } = watched
  const listed = listWatched(watched)
  const applications = listed.map((application) => {
    const { id, host, protocol, isEssential = false } = application
    const target = findRedirectTarget(watched, application)
    return {
      isDown: findDown(watched, id) !== undefined && !isOnlyLooping(watched, id),
      isLooping: isOnlyLooping(watched, id),
      isOverdue: isOverdue(watched, id),
      wasOverdue: record.restart?.overdueIds?.includes(id),
      isCause: record.down.some((down) => down.id === id && isRestartFor(record.restart, down.outageMs)),
      isUncured: isUncured(record, findDown(watched, id)),
      isAnswering: observations.excuse === undefined && observations.health[id]?.reply.outcome === 'answered',
      isEssential,
      protocol,
      redirectsTo: target && listed.findIndex((each) => each.id === target.id),
      isInGuest: host === undefined || observations.health[id]?.reply.address === observations.address,
      hasAnsweredInThisRun: hasAnsweredInThisRun(watched, id),
      wasUnavailable: wasUnavailableInThisRun(watched, id),
      isRefused: observations.health[id]?.reply.isRefused,
    }
  })
  return {
    mayRestart: mayRestart(watched),
    applications,
    isNameServer: isNameServer(guest, context.model.cluster, context.state) || undefined,
    isInternetAway: context.isInternetAway || undefined,
    restart: record.restart && { stage: record.restart.stage, at: record.restart.at },
    isInterrupted: isRestartInterrupted(watched, context),
    announcement: context.announcement,
    recentRestarts: listRecentRestarts(watched).length + countRecentCrashStarts(watched, context),
    blocker:
      findLastingBlocker(watched, context.model.cluster, context.state, context.facts) ??
      findExcuse(guest, context) ??
      findClusterResetBlocker(guest, context.model) ??
      checkOtherGuests(watched, context) ??
      checkConfiguration(watched) ??
      // The starter would not bring such a guest back if it powered off late.
      (context.facts.readiness && checkCrashLoop(guest, context.facts.readiness)),
    now,
  }
}

export function listOverdueIds(watched: GuestApplications): string[] {
  return watched.record.down.flatMap(({ id }) => (isOverdue(watched, id) ? id : []))
}

/** Takes out of an announcement's evidence what the guest has contradicted. The watchdog's own absence contradicts nothing. */
export function followOverdueIds({
  record: { restart },
  observations,
}: GuestApplications): ApplicationRestart | undefined {
  if (restart?.overdueIds === undefined) return restart
  const { health, excuse } = observations
  const isExcused = excuse !== undefined && excuse.code !== INTERRUPTED.code
  const stands = (id: string) => health[id] === undefined || (health[id].reply.outcome !== 'answered' && !isExcused)
  return { ...restart, overdueIds: restart.overdueIds.filter(stands) }
}

function isRestartInterrupted({ guest, record, now }: WatchedGuest, surroundings: Surroundings): boolean {
  if (record.restart?.stage !== 'sent') return false
  const { nowS, bootedS = 0 } = getNodeTimes(surroundings.model, guest.node)
  const hasNodeBooted = (nowS - bootedS) * 1000 < Math.abs(elapsedMs(record.restart.at, now))
  return hasNodeBooted || isWithoutNodeOrPower(guest, surroundings)
}

/** An order is meant to cure all that was down, and an announcement only the latest outage. */
function isRestartFor(restart: ApplicationRestart | undefined, outageMs: number): boolean {
  return restart?.isOrdered ? outageMs <= restart.outageMs : outageMs === restart?.outageMs
}

/** Reports whether an application has been down since before a restart that has failed. */
export function isUncured({ restart, restarts }: ApplicationRecord, down: DownApplication | undefined): boolean {
  const failed = findFailedRestart(restart)
  if (failed === undefined || down === undefined) return false
  return down.outageMs <= failed.outageMs || down.sinceMs < (restarts.at(-1)?.wallMs ?? 0)
}

/** Returns a reason why the watchdog never restarts a guest by itself, unless its owner changes something. */
export function findLastingBlocker(
  watched: WatchedGuest,
  cluster: string,
  state: State,
  facts: ExternalFacts,
): Hold | undefined {
  const { guest } = watched
  if (isExcludedFromRecovery(guest)) return { code: 'tag', sentence: 'It has the tag no-recover or maintenance.' }
  // Whether a name server is still needed can be told only if its DNS is watched.
  const isDnsWatched = listWatched(watched).some(({ protocol, port }) => protocol === 'dns' && port === DNS_PORT)
  const service = listServicesAt(getDependencies(state), { cluster, guest: guest.id }).find(
    ({ kind }) => !isDnsWatched || kind !== 'name-server',
  )
  if (service !== undefined) return { code: 'needed', sentence: `It runs ${describeService(service)}.` }
  const tags = guest.tags.filter((tag) => !isDnsWatched || !isNameServerTag(tag))
  return checkProviderTag({ tags }) ?? checkOwnGuest(guest, cluster, state) ?? checkPrivilege(guest, facts)
}

export function checkProviderTag({ tags }: Pick<GuestModel, 'tags'>): Hold | undefined {
  const tag = tags.find((each) => /^provides-/i.test(each))
  return tag === undefined ? undefined : { code: 'needed', sentence: `Its tag ${tag} says that others need it.` }
}

export function checkOwnGuest({ id }: GuestModel, cluster: string, state: State): Hold | undefined {
  const map = getDependencies(state)
  if (isWatchdogGuest(map, cluster, id)) return { code: 'needed', sentence: 'It runs this watchdog.' }
  if (listServices(map, 'watchdog').some(({ uncheckedGuests }) => uncheckedGuests?.[cluster]?.includes(id)))
    return { code: 'needed', sentence: 'The watchdog may be running in it.' }
  return undefined
}

export function checkPrivilege(guest: GuestModel, { privileges }: ExternalFacts): Hold | undefined {
  if (privileges === undefined || getGrantedPrivileges(`/vms/${guest.vmid}`, privileges).includes('VM.PowerMgmt'))
    return undefined
  return {
    code: 'privilege',
    sentence: 'The API token lacks VM.PowerMgmt. Add that privilege to its role for guests in Proxmox.',
  }
}

/** Lists the guests that have a failing application other than a DNS, are hung, or were stopped by a failure. */
export function listFailedGuests(
  guests: readonly WatchedGuest[],
  { state, model, facts }: Surroundings,
): FailedGuest[] {
  return guests.flatMap((watched) => {
    const { guest } = watched
    const frozen = (['ProxmoxGuestHung', 'PveGuestFrozen'] as const)
      .map((name) => state.alerts[toRecordKey(name, `${model.cluster}/${guest.id}`)])
      .find((alert) => alert?.raised?.holds)
    const lostMs = findLoss(facts.guestRuns, guest) && facts.guestRuns?.[guest.id]?.stoppedMs
    const sinceMs = frozen?.since.wallMs ?? lostMs ?? findFailureBeyondDnsMs(watched)
    return sinceMs === undefined ? [] : { guest, sinceMs }
  })
}

/** A DNS that fails alone may only be forwarding to the guest that needs the restart. */
function findFailureBeyondDnsMs(watched: WatchedGuest): number | undefined {
  const others = listWatched(watched).filter(({ protocol }) => protocol !== 'dns')
  return findLatestFailureMs(watched, others) === undefined ? undefined : findLatestFailureMs(watched)
}

function checkOtherGuests(watched: WatchedGuest, { failedGuests }: RestartContext): Hold | undefined {
  const earliestMs = (findLatestFailureMs(watched) ?? watched.now.wallMs) - RELATED_FAILURE_MS
  const other = failedGuests.find(({ guest, sinceMs }) => guest.id !== watched.guest.id && sinceMs >= earliestMs)
  if (other === undefined) return undefined
  return {
    code: 'several-fail',
    sentence: `${formatGuestName(other.guest)} has failed too, which suggests a common cause.`,
  }
}

function checkConfiguration({ observations: { network, address } }: WatchedGuest): Hold | undefined {
  if (address === undefined || !network?.addresses.includes(address))
    return { code: 'address-unknown', sentence: 'Its address could not be confirmed.' }
  if (network.hasPendingChanges === false) return undefined
  return { code: 'pending-changes', sentence: 'A restart would apply the pending changes of its configuration.' }
}
