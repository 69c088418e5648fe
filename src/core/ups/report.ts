import {
  formatCount,
  formatDurationText,
  formatGuestName,
  formatList,
  formatShortList,
  formatTruncatedList,
} from '../format.ts'
import { isSilentSince } from '../guests/life-signs.ts'
import { findCondition, findPresence, getBootTime } from '../power/presence/presence.ts'
import { isIdle } from '../queries/plan-progress.ts'
import type { HostProgress, PowerOutage } from '../state/features/ups.ts'
import { getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, HOUR_MS, isReached } from '../time.ts'
import { guestKey } from './guests/progress.ts'
import { cephFlagsToClear } from './ha/ceph-flags.ts'
import { mustRearmHa } from './ha/release.ts'
import { endLeases } from './hosts/leases.ts'
import type { OutageEditor } from './outage-editor.ts'
import { recordOwnReturn } from './own-return.ts'

const MAX_KEPT_OUTAGES = 50
const WATT_MS_PER_WH = HOUR_MS
export const ALL_CLEAR = 'Everything that was running before is running again.'
const ALL_STARTED = 'Every host and guest has been started again, but not all guests have shown a sign of life yet.'

/** Marks the power failure as over and reports a summary. Its record is kept, and the oldest records are pruned. */
export function endOutage(edit: OutageEditor): void {
  edit.set({ phase: 'over', endedAt: edit.now })
  // A host or guest may have stopped for another reason, and the summary must not call it running.
  for (const { host } of edit.hosts().filter(isIdle)) {
    const isDown = findCondition(edit.state, host) === 'down'
    if (isDown && (findPresence(edit.state, host, edit.now)?.by ?? 'recovery') === 'recovery')
      edit.setHost(host, { step: 'starting', onAt: undefined })
  }
  for (const { host, onAt } of edit.hosts().filter((each) => hasIgnoredCommand(edit, each))) {
    // The node may have been down before mains failed again.
    const bootedAt = getBootTime(edit.state, host)?.at
    const wasDown = bootedAt !== undefined && isReached(edit.outage.startedAt, bootedAt)
    edit.setHost(host, { shutdownAt: undefined, onAt: wasDown ? onAt : undefined })
  }
  for (const { cluster, trusted, guests } of Object.values(edit.state.powerSites)) {
    for (const { guest } of trusted ? guests.filter(({ running }) => running === false) : []) {
      const key = guestKey({ cluster, guest })
      const progress = edit.outage.guests[key]
      if (progress?.step === 'running') edit.setGuest(key, { ...progress, step: 'given-up' })
    }
  }
  recordOwnReturn(edit, isFullyRestored(edit.outage))
  const sentence = summarizeOutage(edit.outage, isAnySignAwaited(edit))
  edit.report('power-outage-over', sentence, isFullyRestored(edit.outage) ? { severity: 'info' } : {})
  endLeases(edit.draft)
  for (const id of outageIdsToPrune(edit.state)) edit.draft.put('powerOutages', id, undefined)
}

/** Reports whether a node's uptime, as read after the deadline of its shutdown, shows that it has never gone down. */
function hasIgnoredCommand({ state, policy }: OutageEditor, { host, step, shutdownAt, offAt }: HostProgress): boolean {
  const boot = getBootTime(state, host)
  if (step !== 'on' || offAt !== undefined || shutdownAt === undefined || boot === undefined) return false
  return isReached(boot.at, shutdownAt) && isReached(addMs(shutdownAt, policy.nodeDeadlineMs), boot.readAt)
}

/** The plan ends once the guests run, and does not wait for their signs of life. */
function isAnySignAwaited({ state, outage, now }: OutageEditor): boolean {
  const mainsBackS = (outage.mainsBackAt ?? now).wallMs / 1000
  return Object.entries(outage.guests).some(([key, { stopAskedAt, host = '' }]) => {
    const { shutdownAt, offAt, onAt } = outage.hosts[host] ?? {}
    const wasDown = (stopAskedAt ?? shutdownAt ?? offAt ?? onAt) !== undefined
    return wasDown && isSilentSince(state, key, mainsBackS)
  })
}

/**
 * Tells the owner what a restart would forget if the plan is acting while the state cannot be saved. The message covers
 * the whole plan, because the watchdog may have no chance to send another.
 */
export function reportUnsavedPlan(edit: OutageEditor): void {
  const { state, outage } = edit
  if (getRoundState(state).storeOk || outage.dryRun || outage.unsavedReported || outage.phase === 'over') return
  if (outage.relapses === 0 && outage.stages.every(({ begunAt }) => begunAt === undefined)) return
  edit.set({ unsavedReported: true })
  const hosts = edit.hosts().flatMap(({ host, stage, leftAlone }) => (stage < 0 || leftAlone ? [] : [host]))
  const manualGuests = Object.values(outage.guests).flatMap(({ name, onboot, ha }) => (onboot || ha ? [] : name))
  const tasks = [
    ...(hosts.length === 0 ? [] : [`start ${formatList(hosts)}`]),
    `start the guests that do not start at boot${manualGuests.length === 0 ? '' : ` (${formatShortList(manualGuests)})`}`,
    ...Object.values(state.powerSites).flatMap(({ cluster, ha, ceph }) => [
      ...(ha.services.length === 0 && edit.cluster(cluster).haMethod === undefined
        ? []
        : [`check that HA in cluster ${cluster} is armed and ignores no resource`]),
      ...(ceph ? [`run \`ceph osd unset noout\` in cluster ${cluster}`] : []),
    ]),
  ]
  edit.report(
    'power-plan-not-saved',
    `The power failure plan cannot be saved. The watchdog will still shut down cleanly and bring everything back, but will not power-cycle any outlet. If it restarts before then, you will have to ${formatList(tasks)}.`,
  )
}

function outageIdsToPrune(state: State): readonly string[] {
  const ended = Object.values(state.powerOutages).filter(({ phase }) => phase === 'over')
  const byAge = ended.sort((a, b) => a.startedAt.wallMs - b.startedAt.wallMs)
  return byAge.slice(0, Math.max(0, ended.length - MAX_KEPT_OUTAGES + 1)).map(({ id }) => id)
}

/** Reports whether everything that ran before the power failure is running again. */
export function isFullyRestored(outage: PowerOutage): boolean {
  return listUnrestoredResources(outage).length === 0
}

/** Returns the record of a power failure in which the guests with these keys count as restored. */
export function withRunningGuests(outage: PowerOutage, keys: ReadonlySet<string>): PowerOutage {
  const guests = { ...outage.guests }
  for (const [key, guest] of Object.entries(guests)) if (keys.has(key)) guests[key] = { ...guest, step: 'running' }
  return { ...outage, guests }
}

/** Lists the hosts, guests and settings that were not restored. */
export function listUnrestoredResources({ hosts, guests, clusters }: PowerOutage): readonly string[] {
  return [
    ...Object.values(clusters).flatMap((cluster) => [
      ...(mustRearmHa(cluster) ? [`HA in cluster ${cluster.cluster} (still disarmed)`] : []),
      ...cephFlagsToClear(cluster).map((flag) => `Ceph in cluster ${cluster.cluster} (${flag} is still set)`),
    ]),
    ...Object.values(hosts)
      .filter((host) => !isIdle(host) && host.unseen !== true)
      .map(({ host }) => host),
    ...Object.values(guests)
      .filter(({ step }) => step !== 'running')
      .map(formatGuestName),
  ]
}

/** Returns the energy drawn from the batteries in watt-hours, or undefined if no UPS reported its power. */
export function batteryEnergyWh({ units }: PowerOutage): number | undefined {
  const sum = Object.values(units).reduce((total, { wattMs }) => total + wattMs, 0)
  return sum === 0 ? undefined : sum / WATT_MS_PER_WH
}

/** Summarizes a power failure: its duration, the energy used, when each host went down, and what did not come back. */
export function summarizeOutage(outage: PowerOutage, isSignAwaited = false): string {
  const { startedAt, mainsBackAt, units, hosts } = outage
  const upsSummaries = Object.values(units).map((usage) => {
    const { unit, onBatteryMs, earlierMs = 0, unwatchedMs = 0, lowestChargePercent } = usage
    const lowestChargeText =
      lowestChargePercent === undefined ? '' : ` (lowest charge ${Math.round(lowestChargePercent)} %)`
    const duration = formatDurationText(onBatteryMs + earlierMs - unwatchedMs)
    return unwatchedMs === 0
      ? `${unit} was on battery for ${duration}${lowestChargeText}`
      : `${unit} was on battery for at least ${duration}${lowestChargeText}, and was not watched for ${formatDurationText(unwatchedMs)}`
  })
  const wasWatched = Object.values(units).every(({ unwatchedMs }) => unwatchedMs === undefined)
  const hostSummaries = Object.values(hosts).flatMap(({ host, unseen, offAt, shutdownAt, onAt }) => {
    const downAt = shutdownAt ?? offAt
    if (unseen || (downAt ?? onAt) === undefined) return []
    if (downAt === undefined)
      return `${host} was down, and came back ${outage.relapses > 0 ? 'before mains failed again' : 'by itself'}`
    const verb = shutdownAt === undefined ? 'went down' : 'began to shut down'
    const recoveryText =
      onAt === undefined || mainsBackAt === undefined || !wasWatched
        ? ''
        : ` and was back ${formatDurationText(elapsedMs(mainsBackAt, onAt))} after mains returned`
    return `${host} ${verb} after ${formatDurationText(elapsedMs(startedAt, downAt))}${recoveryText}`
  })
  const wh = batteryEnergyWh(outage)
  return [
    describeEnd(outage),
    ...(upsSummaries.length === 0 ? [] : [`UPS ${formatList(upsSummaries)}.`]),
    ...(wh === undefined ? [] : [`Battery energy used: ${wh < 10 ? wh.toFixed(1) : Math.round(wh)} Wh.`]),
    ...(hostSummaries.length === 0 ? [] : [`${hostSummaries.join('; ')}.${describeSparedHosts(outage)}`]),
    ...describeRestoration(outage, hostSummaries.length > 0, formatList, isSignAwaited ? ALL_STARTED : ALL_CLEAR),
  ].join(' ')
}

/** Summarizes a power failure for a message. The details are in its event. */
export function summarizeOutageBriefly(outage: PowerOutage): string {
  const charges = Object.values(outage.units).flatMap(({ lowestChargePercent }) => lowestChargePercent ?? [])
  const hosts = Object.values(outage.hosts).filter(
    ({ unseen, shutdownAt, offAt, onAt }) => !unseen && (shutdownAt ?? offAt ?? onAt) !== undefined,
  )
  const lost = hosts.flatMap(({ host, shutdownAt }) => (shutdownAt === undefined ? host : []))
  const guestCount = Object.values(outage.guests).filter(
    ({ stopAskedAt, isUnwanted }) => stopAskedAt && !isUnwanted,
  ).length
  const stopped = [
    ...(guestCount === 0 ? [] : [formatCount(guestCount, 'guest')]),
    ...hosts.flatMap(({ host, shutdownAt }) => (shutdownAt === undefined ? [] : host)),
  ]
  return [
    describeEnd(outage),
    ...(charges.length === 0 ? [] : [`The lowest battery charge was ${Math.round(Math.min(...charges))} %.`]),
    ...(stopped.length === 0 ? [] : [`The watchdog shut down ${formatTruncatedList(stopped)}.`]),
    ...(lost.length === 0 ? [] : [`${formatShortList(lost)} went down.`]),
    ...describeRestoration(outage, hosts.length > 0, formatShortList, ALL_CLEAR),
  ].join(' ')
}

/** Gives the time without mains power, which includes neither the wait for stable power nor the restart. */
function describeEnd({ units }: PowerOutage): string {
  const usages = Object.values(units)
  const timesMs = usages.map(({ onBatteryMs, earlierMs = 0, unwatchedMs = 0 }) => onBatteryMs + earlierMs - unwatchedMs)
  const longestMs = Math.max(0, ...timesMs)
  if (longestMs === 0) return 'The power failure is over.'
  const bound = usages.some(({ unwatchedMs }) => unwatchedMs) ? 'at least ' : ''
  return `The power failure is over after ${bound}${formatDurationText(longestMs)} without mains.`
}

function describeSparedHosts({ hosts }: PowerOutage): string {
  const spared = Object.values(hosts)
    .filter((host) => isIdle(host) && !host.unseen && (host.shutdownAt ?? host.offAt ?? host.onAt) === undefined)
    .map(({ host }) => host)
  return spared.length === 0 ? '' : ` The plan did not shut down ${formatTruncatedList(spared)}.`
}

/** A host that was never seen running may have been shut down by a plan whose state was lost, so it rules out an all-clear. */
function describeRestoration(
  outage: PowerOutage,
  wasAnyHostDown: boolean,
  formatNames: (names: readonly string[]) => string,
  allClear: string,
): string[] {
  const missing = listUnrestoredResources(outage)
  const unseen = Object.values(outage.hosts).flatMap((host) => (host.unseen && !isIdle(host) ? host.host : []))
  const sentences: string[] = []
  if (!wasAnyHostDown && unseen.length === 0) sentences.push('No node was shut down.')
  if (unseen.length > 0)
    sentences.push(
      `The watchdog did not see ${formatList(unseen)} running, and has not started ${unseen.length === 1 ? 'it' : 'them'}.`,
    )
  if (missing.length > 0) sentences.push(`Not restored: ${formatNames(missing)}.`)
  else if (unseen.length === 0) sentences.push(allClear)
  return sentences
}
