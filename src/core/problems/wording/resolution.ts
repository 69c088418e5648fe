import type { AlertNames } from '../../alert-catalog/names.ts'
import { formatAlertText } from '../../alert-catalog/text.ts'
import { isLeftDown } from '../../checks/guests/losses.ts'
import { isManagedByHa, isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import { formatCount, formatGuestName } from '../../format.ts'
import { isSignAwaited } from '../../guests/life-signs.ts'
import { findPresence } from '../../power/presence/presence.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { RebootCause } from '../../reboots/types.ts'
import type { PowerOutage } from '../../state/features/ups.ts'
import { MINUTE_MS } from '../../time.ts'
import { ALL_CLEAR, isFullyRestored, summarizeOutageBriefly, withRunningGuests } from '../../ups/report.ts'
import { findClusterModel, hostToNodeName } from '../down/site.ts'
import { describeHeldCycle, formatUtcTime } from '../dry-run.ts'
import {
  formatNameList,
  formatNamesWithState,
  formatRoundedDuration,
  formatStorageName,
  listGuestTitles,
  MAX_NAMES,
  splitTitle,
} from '../format.ts'
import { listCurrentAlerts } from '../grouping/alerts.ts'
import { findCause, findLeadingDiskAlert, findLocalStorageNode } from '../grouping/causes.ts'
import { describeGuestFates, type GuestFate, listGuestFates } from '../grouping/guests.ts'
import {
  isAboutDelivery,
  isOngoing,
  isPrimaryAlert,
  isRepairNotice,
  withoutOutlastedBoots,
} from '../grouping/members.ts'
import { describeDryRunStages } from '../grouping/power.ts'
import type { ProblemRecord, ResolutionSummary } from '../grouping/record.ts'
import { areGuestsUnread } from '../grouping/settling.ts'
import {
  type Cause,
  getFirstMs,
  isOutage,
  type OutageCause,
  type ProblemContext,
  type ProblemMember,
  takesHostsDown,
} from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'
import { listAwaitedApplications } from './awaited-applications.ts'
import { findEndByStop, formatGroupEnd } from './group-end.ts'
import { countGuests, findApplicationsBackMs, findOverMs } from './outage-end.ts'
import { listFrozenGuests } from './problem.ts'
import { describeFailureCause, describeReboots } from './reboots.ts'

/** The one-time alerts that report the end of a rolling update or a recovery test. */
const RUN_REPORT_ALERTS: AlertNames = ['UpdateEnded', 'ProxmoxRecoveryTestEnded']

/** Summarizes a problem that has ended: what was done, what remains, and when its last consequence ended. */
export function buildResolutionSummary(
  site: ProblemContext,
  record: ProblemRecord,
  members: readonly ProblemMember[],
): ResolutionSummary {
  const { cause, goneMs = site.now.wallMs } = record
  if (
    cause.isPremature &&
    !cause.planned &&
    cause.hosts?.every((host) => findPresence(site.state, host)?.stop !== undefined)
  ) {
    const title = formatNamesWithState(cause.hosts, 'away on purpose')
    return { title, lines: [], atMs: goneMs, overMs: goneMs, isClean: true, isFalseAlarm: true }
  }
  const fates = listGuestFates(site, cause)
  const missing = fates.filter(({ isMissing }) => isMissing)
  const isUnread = areGuestsUnread(site, record)
  const alerts = members.map(({ alert }) => alert)
  const outsiders = listOpenOutsiders(site, cause, goneMs)
  const guests = countGuests(record, goneMs, fates)
  const overMs =
    findApplicationsBackMs(site, record, alerts) ??
    findOverMs(site, record, listEndedOutages(site, cause).at(-1), guests.backMs)
  // Only guests that took much longer than their hosts give the outage a second length.
  const backMs = overMs - goneMs < MINUTE_MS ? Math.max(goneMs, overMs) : goneMs
  const ending = describeEnding(
    site,
    record,
    { goneMs, backMs },
    withoutOutlastedBoots(members).filter((member) => !isRepairNotice(member)),
  )
  const repairs = describeGuestRepairs(site, cause, members, fates)
  const endsMs = members.map(({ alert, role }) => (role === 'why' ? 0 : (alert.endsMs ?? 0)))
  const isAllRunning = isOutage(cause) && ending.isClean && missing.length === 0 && !isUnread
  const isAnyGuestLost = isUnread || missing.some(({ hasRecord, progress }) => hasRecord || progress === 'awaited')
  const isAnythingOpen = outsiders.length > 0 || members.some((member) => isOngoing(member) && !isAboutDelivery(member))
  const hasFiringAlert = ({ guest }: GuestFate) =>
    alerts.some(({ status, labels }) => status === 'firing' && labels.guest === guest.id)
  const guestSentences = describeGuestFates(missing.filter((fate) => !hasFiringAlert(fate))).map(
    ({ sentence }) => sentence,
  )
  const otherSentences = [
    ...outsiders.map(({ summary }) => summary),
    ...(isUnread ? ['The state of its guests is unknown'] : []),
  ]
  const awaitedApplications = takesHostsDown(cause) ? listAwaitedApplications(fates) : []
  const summary = {
    ...ending,
    lines: [
      ...ending.lines.filter((line) => line !== ALL_CLEAR || !isAnyGuestLost),
      ...repairs.lines,
      ...(isAllRunning ? describeRunningGuests(fates, overMs > backMs ? overMs - cause.sinceMs : undefined) : []),
    ],
    namedGuests: [...(ending.namedGuests ?? []), ...repairs.guests],
    guestTitles: cause.kind === 'group' ? listGuestTitles(alerts) : undefined,
    stillOpen: [...guestSentences, ...otherSentences],
    missingGuests: missing.map(({ key }) => key),
    ...(awaitedApplications.length > 0 && { awaitedApplications }),
    guests,
    writtenMs: site.now.wallMs,
    isFalseAlarm: cause.planned && cause.isPremature,
    ...(ending.isClean && isAnythingOpen && { isClean: false, isQuiet: true }),
    atMs: Math.min(Math.max(goneMs, overMs, ...endsMs), site.now.wallMs),
    overMs,
  }
  // The plan restores only the guests that ran when it began, and not those of a host that had just failed.
  const isGuestForgotten =
    cause.kind === 'power' &&
    missing.some((fate) => (fate.progress === 'down' || fate.guest.running) && !hasOwnAlert(fate))
  if (!(isOutage(cause) || isGuestForgotten) || !ending.isClean || (missing.length === 0 && !isUnread)) return summary
  const names = missing.map(({ guest }) => formatGuestName(guest))
  const state = missing.every(({ progress }) => progress === 'down') ? 'still down' : 'not known to be running'
  const isEachNamed = !isUnread && missing.length <= MAX_NAMES
  return {
    ...summary,
    title: isUnread ? summary.title : `${summary.title}, but ${formatNamesWithState(names, state)}`,
    plainTitle: summary.title,
    lines: summary.lines.filter((line) => line !== ALL_CLEAR),
    ...(isEachNamed && {
      calledDown: { guests: missing.map(({ guest }) => guest.id), sentences: guestSentences },
      stillOpen: otherSentences,
    }),
    isClean: false,
    isQuiet: !isUnread && missing.every((fate) => hasOwnAlert(fate) || isLeftDown(fate.guest, fate.context)),
  }
}

/** A summary that could not be sent at once no longer names the guests that have come back since it was written. */
export function withoutReturnedGuests(site: ProblemContext, record: ProblemRecord): ProblemRecord {
  const { cause, ending } = record
  const { missingGuests = [] } = ending ?? {}
  if (ending === undefined || missingGuests.length === 0) return record
  const fates = listGuestFates({ ...site, previousGuestsByCause: { [cause.id]: missingGuests } }, cause)
  const named = fates.filter(({ key }) => missingGuests.includes(key))
  if (!named.some(({ progress }) => progress === 'back')) return record
  const stillOpen = describeGuestFates(named.filter(({ isMissing }) => isMissing)).map(({ sentence }) => sentence)
  const { title, plainTitle } = ending
  // Only a summary that has a plain title would have been an all-clear without these guests.
  const isQuiet = ending.isQuiet || (plainTitle !== undefined && stillOpen.length === 0)
  return { ...record, ending: { ...ending, title: plainTitle ?? title, calledDown: undefined, stillOpen, isQuiet } }
}

/** Lists the alerts outside a problem that rule out its all-clear: a consequence that has yet to fire, or a hang of its guest. */
function listOpenOutsiders(site: ProblemContext, cause: Cause, goneMs: number): readonly ProblemAlert[] {
  if (cause.hosts !== undefined) return []
  const isPendingConsequence = (alert: ProblemAlert) =>
    alert.isPending && alert.startsMs <= goneMs && findCause(site, alert, [cause]) !== undefined
  const isHang = ({ name, labels }: ProblemAlert) =>
    name === 'ProxmoxGuestHung' &&
    cause.kind === 'alert' &&
    labels.cluster === cause.cluster &&
    labels.guest === cause.guest
  return listCurrentAlerts(site, []).filter((alert) => isPendingConsequence(alert) || isHang(alert))
}

function hasOwnAlert({ guest }: GuestFate): boolean {
  return !isSilenced(guest) && (guest.frozen === 'io-error' || (guest.running === false && shouldRun(guest) === true))
}

function describeEnding(
  site: ProblemContext,
  record: ProblemRecord,
  { goneMs, backMs }: { readonly goneMs: number; readonly backMs: number },
  members: readonly ProblemMember[],
): Pick<ResolutionSummary, 'title' | 'lines' | 'isClean' | 'namedGuests'> {
  const { cause } = record
  const { host, cluster = '' } = cause
  const duration = formatRoundedDuration(backMs - cause.sinceMs)
  const isBack = (name: string) => (site.state.liveHosts[name]?.failures ?? 0) === 0
  if (
    isOutage(cause) &&
    (cause.origin !== undefined || cause.kind === 'storm') &&
    (cause.hosts ?? []).every(isBack) &&
    !isCauseFiring(members)
  ) {
    const title = formatOutageEnd(cause, duration)
    if (title !== undefined) return { title, lines: describeOutage(site, cause, members), isClean: true }
  }
  if (
    (cause.kind === 'host' || cause.kind === 'work') &&
    host !== undefined &&
    site.state.liveHosts[host]?.verdict === 'up' &&
    !isCauseFiring(members)
  ) {
    if (cause.kind === 'work')
      return {
        title: `${host} is up, and the planned work has finished`,
        lines: describeReboots(site, cause, members),
        isClean: true,
      }
    const lines = [
      ...(hasRebooted(members) ? ['It rebooted unexpectedly.'] : []),
      ...describePowerCycles(site, cause, host, goneMs, members),
      ...describeFailureCause(site, cause, host),
    ]
    return { title: `${host} is back after ${duration}`, lines, isClean: true }
  }
  const stop = findEndByStop(site, members)
  const groupTitle = members.length > 1 && stop === undefined ? formatGroupEnd(record, members) : undefined
  if (groupTitle !== undefined) return { title: groupTitle, lines: [], isClean: true }
  const node = findLocalStorageNode(site, cause.labels ?? {})
  const isActiveAgain = findClusterModel(site, cluster)?.storages.some(
    (entry) => entry.storage === cause.storage && entry.active === true && (node ?? entry.node) === entry.node,
  )
  if (cause.kind === 'storage' && isActiveAgain && !isCauseFiring(members)) {
    const title = `${formatStorageName({ storage: cause.storage, node })} is active again after ${duration}`
    return { title, lines: [], isClean: true }
  }
  const resolved = members.filter(({ alert }) => alert.status === 'resolved')
  const thawed = listFrozenGuests(resolved)
  if (thawed.length > 1 && !members.some(isPrimaryAlert)) {
    const namedGuests = resolved.flatMap(({ alert }) => (alert.name === 'PveGuestFrozen' && alert.labels.guest) || [])
    return { title: formatNamesWithState(thawed, 'no longer frozen'), lines: [], isClean: true, namedGuests }
  }
  const resolvedAlerts = resolved.map(({ alert }) => alert)
  const final = stop ?? findLeadingDiskAlert(cause, resolvedAlerts) ?? findFinalAlert(members)
  const { title = cause.title, lines } = splitTitle(
    summarizePowerFailure(site, cause) ?? formatAlertText(final?.text ?? ''),
  )
  return {
    title,
    lines: [...describeHeldStages(site, cause), ...lines, ...describeReboots(site, cause, members)],
    isClean: hasEndedCleanly(site, cause, members),
    namedGuests: [final?.labels.guest ?? cause.guest ?? []].flat(),
  }
}

const hasRebooted = (members: readonly ProblemMember[]) => members.some(({ role }) => role === 'why')

function formatOutageEnd({ origin, hosts = [] }: OutageCause, duration: string): string | undefined {
  if (origin === 'network') return `The network outage is over after ${duration}`
  if (hosts.length === 0) return undefined
  const back = formatNamesWithState(hosts, 'back')
  if (origin === 'blackout') return `${back} after a blackout`
  return origin === 'reboot' ? `${back} after rebooting unexpectedly` : `${back} after ${duration}`
}

function describeOutage(
  site: ProblemContext,
  cause: OutageCause,
  members: readonly ProblemMember[],
): readonly string[] {
  const { hosts = [], sinceMs } = cause
  const cycled = hosts.filter((host) => site.state.hosts[host]?.cycleTimes.some(({ wallMs }) => wallMs >= sinceMs))
  return [
    ...describeReboots(site, cause, members),
    ...(cycled.length === 0 ? [] : [`The watchdog power-cycled ${formatNameList(cycled)}.`]),
  ]
}

/** Says which guests the watchdog or HA has started. Each is named once, and many are only counted. */
function describeGuestRepairs(
  { state }: ProblemContext,
  cause: Cause,
  members: readonly ProblemMember[],
  fates: readonly GuestFate[],
): { readonly lines: readonly string[]; readonly guests: readonly string[] } {
  const repairs = Object.entries(state.guestRepairs).filter(
    ([, { startedAt }]) => startedAt !== undefined && startedAt.wallMs >= getFirstMs(cause),
  )
  // The title of a guest's own problem names it.
  if (
    cause.hosts === undefined &&
    cause.kind !== 'group' &&
    repairs.some(([key]) => key === `${cause.cluster}/${cause.guest}`)
  )
    return { lines: ['The watchdog has started it.'], guests: [] }
  // A guest that has since been shut down with its node is not missed, but is not back either.
  const notBackKeys = new Set(fates.flatMap(({ key, progress }) => (progress === 'back' ? [] : key)))
  const ownKeys = new Set(fates.map(({ key }) => key))
  // A notice also covers the guests of other hosts that were lost at the same time.
  const hasNotice = members.some(isRepairNotice)
  const started = new Map(repairs.filter(([key]) => (hasNotice || ownKeys.has(key)) && !notBackKeys.has(key)))
  const moved = (isOutage(cause) ? fates : [])
    .filter(({ key, guest, isMoved }) => isMoved && isManagedByHa(guest) && !notBackKeys.has(key) && !started.has(key))
    .map(({ guest }) => formatGuestName(guest))
  const format = (names: readonly string[]) =>
    started.size + moved.length > MAX_NAMES ? formatCount(names.length, 'guest') : formatNameList(names)
  const isAnyAwaited = [...started.values()].some((repair) => isSignAwaited(state, repair))
  const startedNames = format([...started.values()].map(formatGuestName))
  return {
    lines: [
      ...(moved.length === 0 ? [] : [`HA moved ${format(moved)}.`]),
      ...(started.size === 0 ? [] : [`The watchdog has ${isAnyAwaited ? 'started' : 'brought back'} ${startedNames}.`]),
    ],
    guests: [...started.values()].map(({ guest }) => guest),
  }
}

/** `wholeMs` is the length of the whole outage, if the title gives only the time of the hosts. */
function describeRunningGuests(fates: readonly GuestFate[], wholeMs: number | undefined): readonly string[] {
  const { length } = fates.filter(({ guest }) => guest.running)
  if (length === 0) return []
  const running = wholeMs === undefined ? 'running' : `running again after ${formatRoundedDuration(wholeMs)}`
  // A guest that was shut down with its node is not missed, but rules out the word "all".
  if (length < fates.length) return [`${length} of ${fates.length} guests ${length === 1 ? 'is' : 'are'} ${running}.`]
  return [`${['Its guest is', 'Both guests are'][length - 1] ?? `All ${length} guests are`} ${running}.`]
}

/** Lists the power failures that have ended in a problem. A guest that the plan gave up on may have come back since. */
function listEndedOutages(site: ProblemContext, cause: Cause): readonly PowerOutage[] {
  if (cause.kind !== 'power') return []
  const runningKeys = new Set(
    listGuestFates(site, cause).flatMap(({ key, progress }) => (progress === 'back' ? key : [])),
  )
  return Object.values(site.state.powerOutages)
    .filter(({ endedAt }) => endedAt !== undefined && endedAt.wallMs >= cause.sinceMs)
    .map((outage) => withRunningGuests(outage, runningKeys))
}

function summarizePowerFailure(site: ProblemContext, cause: Cause): string | undefined {
  const outage = listEndedOutages(site, cause).at(-1)
  return outage && summarizeOutageBriefly(outage)
}

/** Compares the shutdown that dry-run mode held back in a power failure with the return of mains power. */
function describeHeldStages(site: ProblemContext, { kind, sinceMs }: Cause): readonly string[] {
  const outages = kind === 'power' ? Object.values(site.state.powerOutages) : []
  const outage = outages.find(({ startedAt }) => startedAt.wallMs === sinceMs)
  const decision = outage && describeDryRunStages(site, outage)
  if (decision === undefined) return []
  const backMs = outage?.mainsBackAt?.wallMs
  const formatTime = site.formatTime ?? formatUtcTime
  return [`${decision}.${backMs === undefined ? '' : ` Mains power was back ${formatTime(backMs)}.`}`]
}

/**
 * Returns the alert whose description best explains how the problem ended. In order of preference:
 * 1. The final report of a power failure, update or recovery test.
 * 2. The last `cause` alert that is no longer firing.
 * 3. The last `step` alert that is no longer firing.
 * 4. The last resolved alert.
 */
function findFinalAlert(members: readonly ProblemMember[]): ProblemAlert | undefined {
  const report = members.findLast(
    ({ alert }) => alert.name === 'PowerFailureOver' || RUN_REPORT_ALERTS.includes(alert.name),
  )
  const findLastEnded = (targetRole: ProblemMember['role']) =>
    members.findLast(({ alert, role }) => role === targetRole && alert.status !== 'firing')
  const resolved = members.findLast(({ alert }) => alert.status === 'resolved')
  return (report ?? findLastEnded('cause') ?? findLastEnded('step') ?? resolved)?.alert
}

/**
 * Reports whether an alert for the cause itself is still firing. A problem can drop off the problem list without
 * being resolved, for example when it is merged into an outage of several hosts.
 */
function isCauseFiring(members: readonly ProblemMember[]): boolean {
  return members.some(({ alert, role }) => role === 'cause' && alert.status === 'firing')
}

function hasEndedCleanly(site: ProblemContext, cause: Cause, members: readonly ProblemMember[]): boolean {
  const { kind } = cause
  if (isCauseFiring(members)) return false
  if (kind === 'update')
    return !members.some(({ alert }) => RUN_REPORT_ALERTS.includes(alert.name) && alert.severity !== 'info')
  // When the power failure plan takes over a failed host, the host's own problem is closed. This does not mean that the
  // host has recovered.
  if (kind === 'host') return activePowerOutage(site.state) === undefined
  return listEndedOutages(site, cause).every(isFullyRestored)
}

/** The verdicts of the `why` command which show that a host did not come back by itself. */
const OUTSIDE_RESTARTS: readonly unknown[] = ['hard-reset', 'own-cycle'] satisfies RebootCause[]

function describePowerCycles(
  site: ProblemContext,
  { wouldCycleMs, sinceMs, cluster = '' }: OutageCause,
  host: string,
  goneMs: number,
  members: readonly ProblemMember[],
): readonly string[] {
  const announced = members.filter(({ alert }) => alert.name === 'ProxmoxPowerCycle').length
  // In a pair, the new leader has the record of the former leader's cycles, but not its alerts.
  const recorded = site.state.hosts[host]?.cycleTimes.filter(({ wallMs }) => wallMs >= sinceMs && wallMs <= goneMs)
  const cycles = Math.max(announced, recorded?.length ?? 0)
  const done = cycles === 0 ? [] : [`It was power-cycled ${['once', 'twice'][cycles - 1] ?? `${cycles} times`}.`]
  const reboot = site.lastReboot?.(cluster, hostToNodeName(site, cluster, host))
  if (wouldCycleMs === undefined) {
    if (cycles > 0) return done
    // The cycles of the power failure plan are neither announced nor counted.
    const wasCycled = reboot?.verdict.cause === 'own-cycle' && reboot.at.wallMs >= sinceMs
    if (wasCycled) return ['It was power-cycled.']
    return hasRebooted(members) ? [] : ['The watchdog did not power-cycle it.']
  }
  // After a real power cycle, the host's return says nothing about the decision.
  const formatTime = site.formatTime ?? formatUtcTime
  if (cycles > 0) return [describeHeldCycle({ host, atMs: wouldCycleMs }, formatTime), ...done]
  const wasRestarted =
    members.some(({ alert }) => alert.name === 'ProxmoxSwitchedOn') ||
    (reboot?.verdict.confidence === 'certain' &&
      reboot.at.wallMs >= wouldCycleMs &&
      OUTSIDE_RESTARTS.includes(reboot.verdict.cause))
  // This is the time of the event `host-recovered`, from which the record of dry-run judges the same decision.
  const backMs = site.state.hosts[host]?.outage?.recoveredAt?.wallMs ?? goneMs
  return [describeHeldCycle({ host, atMs: wouldCycleMs, backMs, wasRestarted }, formatTime)]
}
