import { targetDisplayName } from '../alerts/own/condition.ts'
import { CLEAN_SHUTDOWN_GRACE_MS } from '../cluster/clean-stops.ts'
import { guestTitle, isManagedByHa, shouldRun } from '../cluster/guest-duty.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import type { GuardCode } from '../codes.ts'
import { describeEvidence } from '../evidence/observe.ts'
import { BLOCKED_BECAUSE } from '../guards/reasons.ts'
import { asClause, list } from '../phrase.ts'
import { OUTLET_PREFIX, operationOnTarget } from '../power/arbiter.ts'
import { offOnPurpose } from '../power/outlets.ts'
import type { PowerOperation, PowerRequest } from '../state/features/power.ts'
import { feedsOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { operationsIn, requestsIn } from '../state/rows.ts'
import type { LiveHostState } from '../state/types.ts'
import { type At, elapsedMs, reached } from '../time.ts'
import { guestOf, modelOf, nodeOfHost } from './subjects.ts'
import type { Cause, Consequence, Due, Site } from './types.ts'
import { namesAre, someNames } from './words.ts'

/** The cause for a single host or outlet, without its ID and kind. */
type Situation = Omit<Cause, 'id' | 'kind'>

const PLANNED_WORK = { planned: true, severity: 'info' } as const

/**
 * Returns the causes for failed hosts and for planned work on individual hosts and outlets. The hosts in `taken` are
 * skipped, because the power failure plan or an update has taken them over.
 */
export function hostCauses(site: Site, taken: ReadonlySet<string>): readonly Cause[] {
  const { state } = site
  const requests = Map.groupBy(requestsIn(state.requests), ({ target }) => target)
  const causes: Cause[] = []
  const unknown: LiveHostState[] = []
  for (const host of state.policy.hosts) {
    const { name, cluster } = host
    if (taken.has(name)) continue
    const seen = state.hostsNow[name]
    const situation = situationOf(site, host, requests.get(name) ?? [])
    const clusters = seen?.verdict === 'up' && seen.failures === 0 ? [] : [cluster]
    if (situation !== undefined)
      causes.push({ id: `host/${name}`, kind: 'host', host: name, cluster, hosts: [name], clusters, ...situation })
    else if (seen?.verdict === 'unknown' && (state.roundNow.now?.round ?? 0) > 0) unknown.push(seen)
  }
  return [...withStorms(site, causes), ...outletCauses(site, requests), ...unknownCause(unknown), ...pauseCauses(site)]
}

function situationOf(site: Site, host: HostPolicy, requests: readonly PowerRequest[]): Situation | undefined {
  const { state } = site
  const seen = state.hostsNow[host.name]
  const taken = maintenance(host, requests) ?? keptOff(host.name, requests)
  if (taken !== undefined) return taken
  const isLost = seen?.verdict === 'down' || seen?.verdict === 'wedged'
  // Once a host's failure has been reported, an operator's attempts to fix it do not turn it into planned work.
  const isReported = ['ProxmoxHostDown', 'ProxmoxHostWedged'].some((name) => {
    const record = state.alerts[`${name}/${host.name}`]
    return record?.state === 'firing' && record.overSince === undefined
  })
  const planned = isReported
    ? undefined
    : (describeRequestedOperation(site, host, requests) ?? stoppedCleanly(site, host))
  return planned ?? (isLost ? describeFailure(site, host, seen) : undefined)
}

function describeFailure(site: Site, host: HostPolicy, seen: LiveHostState): Situation {
  const outage = site.state.hosts[host.name]?.outage
  const evidence = describeEvidence(Object.values(seen.latest))
  const probes = Object.values(seen.latest).flatMap(({ channel, says }) =>
    says === 'silence' ? [channel === 'icmp' ? 'ping' : channel] : [],
  )
  const down = probes.length === 0 ? 'It is not responding.' : `It does not respond to ${probes.join(' or ')}.`
  const wedged =
    seen.contradictedSince === undefined
      ? 'Its kernel responds, but its services do not'
      : 'It is not responding to probes, but the other nodes still see it'
  return {
    planned: false,
    severity: 'critical',
    title: `${host.name} is ${seen.verdict}`,
    detail: seen.verdict === 'down' ? down : `${wedged} (${evidence}).`,
    sinceMs: (outage?.relapsedAt ?? outage?.startedAt ?? seen.verdictSince).wallMs,
    firstMs: outage?.startedAt.wallMs,
    effects: guestEffects(site, host.name, host.cluster),
    ...describeRecovery(site, host, seen),
  }
}

/** The guards that keep blocking a power cycle until a person acts. */
const LASTING_GUARDS: ReadonlySet<GuardCode> = new Set([
  'unmapped',
  'dry-run',
  'paused',
  'runs-here',
  'protected-outlet',
  'cycle-limit',
  'wedged',
  'shut-down',
  'mapping-suspect',
  'outlet-name-mismatch',
  'outlet-missing',
  'identity-mismatch',
  'switched-off-by-operator',
])

/** Describes the recovery of a failed host, or the reason why no recovery is in progress. */
function describeRecovery(site: Site, host: HostPolicy, seen: LiveHostState): Pick<Cause, 'doing' | 'due' | 'action'> {
  const { state, now } = site
  const record = state.hosts[host.name]
  const operation = operationOnTarget(state, host.name)
  const cycles = record?.outage?.cycles ?? 0
  const counted = (cycle: number) => `Power-cycling it (${cycle} of ${state.policy.maxCyclesPerOutage})`
  if (operation?.phase === 'stuck' || operation?.onFailureReported === true)
    return { doing: 'The watchdog is still trying to turn its outlet on' }
  if (operation !== undefined) {
    const due = expectedReturn(site, operation, host.bootGraceMs)
    if (operation.purpose !== 'recovery') return { doing: `${SWITCHING[operation.kind]} on request`, due }
    return { doing: counted(operation.phase === 'checking' ? cycles + 1 : Math.max(1, cycles)), due }
  }
  if (record?.bootGraceUntil !== undefined && !reached(record.bootGraceUntil, now)) {
    const after = cycles === 0 ? '' : ` after power cycle ${cycles} of ${state.policy.maxCyclesPerOutage}`
    return { doing: `Waiting for it to boot${after}`, due: dueAt('back', record.bootGraceUntil, now) }
  }
  const codes = [...new Set(seen.refusals.map(({ code }) => code))]
  const lasting =
    record?.lockout === undefined ? codes.filter((code) => LASTING_GUARDS.has(code)) : ['cycle-limit' as const]
  const reasons = (those: readonly GuardCode[]) => list(those.map((code) => BLOCKED_BECAUSE[code]))
  if (lasting.length > 0) return { action: `It will not be power-cycled, because ${reasons(lasting)}.` }
  return {
    doing: codes.length === 0 ? 'A power cycle is about to begin' : `No power cycle yet, because ${reasons(codes)}`,
  }
}

const SWITCHING = { cycle: 'Power-cycling it', on: 'Switching it on', off: 'Switching it off' } as const

/** Returns the time by which a target should be up again, based on its remaining off time and its boot time. */
function expectedReturn({ now }: Site, { kind, allOffAt, holdMs }: PowerOperation, bootMs: number): Due | undefined {
  if (kind === 'off') return undefined
  const offMs = kind === 'on' ? 0 : Math.max(0, holdMs - (allOffAt === undefined ? 0 : elapsedMs(allOffAt, now)))
  return { what: 'back', atMs: now.wallMs + offMs + bootMs }
}

function dueAt(what: Due['what'], at: At, now: At): Due {
  return { what, atMs: at.bootId === now.bootId ? now.wallMs + at.monoMs - now.monoMs : at.wallMs }
}

/** Describes who made a request and why, and when it ends. A lease has no expected end, because it is renewed. */
function describeRequest({ by, reason, madeAt, until }: PowerRequest, what: Due['what']) {
  return {
    ...PLANNED_WORK,
    detail: `Requested by ${by}${reason === '' ? '' : `: ${asClause(reason)}`}.`,
    sinceMs: madeAt.wallMs,
    due: until !== 'release' && 'at' in until ? { what, atMs: until.at.wallMs } : undefined,
  }
}

function maintenance({ name }: HostPolicy, requests: readonly PowerRequest[]): Situation | undefined {
  const request = requests.find(({ purpose }) => purpose === 'maintenance')
  if (request === undefined) return undefined
  return { ...describeRequest(request, 'ends'), title: `${name} is in maintenance`, doing: 'Its recovery is suspended' }
}

function keptOff(target: string, requests: readonly PowerRequest[]): Situation | undefined {
  const request = requests.find(({ goal }) => goal === 'off')
  if (request === undefined) return undefined
  const account = describeRequest(request, 'ends')
  const doing = account.due === undefined ? 'It will stay off until it is switched on' : 'It will stay off for now'
  return { ...account, title: `${nameOf(target)} is switched off on request`, doing }
}

/** Describes a power operation that an operator requested, and the boot that follows it. */
function describeRequestedOperation(
  site: Site,
  host: HostPolicy,
  requests: readonly PowerRequest[],
): Situation | undefined {
  const { state, now } = site
  const { name } = host
  const switching = beingSwitched(site, name, requests, host.bootGraceMs)
  if (switching !== undefined) return switching
  const { bootGraceUntil, outage } = state.hosts[name] ?? {}
  const isRecovery = outage !== undefined && outage.cycles > 0 && outage.recoveredAt === undefined
  if (bootGraceUntil !== undefined && !reached(bootGraceUntil, now) && !isRecovery) {
    const due = dueAt('back', bootGraceUntil, now)
    const sinceMs = due.atMs - host.bootGraceMs
    return { ...PLANNED_WORK, title: `${name} is starting`, doing: 'Waiting for it to boot', due, sinceMs }
  }
  if (state.hostsNow[name]?.verdict === 'wedged' || !offOnPurpose(state, host)) return undefined
  const sinceMs = (state.hostsNow[name]?.verdictSince ?? now).wallMs
  return { ...PLANNED_WORK, title: `${name} is switched off on request`, sinceMs }
}

function beingSwitched(site: Site, target: string, requests: readonly PowerRequest[], bootMs: number) {
  const operation = operationOnTarget(site.state, target)
  if (operation === undefined || operation.purpose === 'recovery') return undefined
  const request = requests.find(({ id }) => id === operation.request.id)
  return {
    ...PLANNED_WORK,
    title: `${nameOf(target)} is being ${operation.kind === 'cycle' ? 'power-cycled' : `switched ${operation.kind}`} on request`,
    detail: request === undefined ? undefined : describeRequest(request, 'ends').detail,
    doing: SWITCHING[operation.kind],
    due: expectedReturn(site, operation, bootMs),
    sinceMs: operation.createdAt.wallMs,
  }
}

/**
 * Describes a reboot, a shutdown or maintenance that an operator started in Proxmox. A reboot or a shutdown counts only
 * until its grace period expires.
 */
function stoppedCleanly({ state, now }: Site, { name, cluster, bootGraceMs }: HostPolicy): Situation | undefined {
  const peers = feedsOf(state).peers[cluster]
  const stop = peers?.cleanStops[name]
  const isReboot = stop?.kind === 'rebooting'
  const leftMs = stop === undefined ? 0 : (isReboot ? bootGraceMs : CLEAN_SHUTDOWN_GRACE_MS) - elapsedMs(stop.at, now)
  if (stop !== undefined && leftMs > 0) {
    const common = { ...PLANNED_WORK, sinceMs: stop.at.wallMs }
    const { verdict, verdictSince = now } = state.hostsNow[name] ?? {}
    const isStarting = verdict === 'up' && verdictSince.wallMs > stop.at.wallMs
    if (isStarting) return { ...common, title: `${name} is starting`, doing: 'Waiting for it to rejoin its cluster' }
    if (!isReboot) return { ...common, title: `${name} was shut down cleanly`, doing: 'The watchdog will leave it off' }
    const due = { what: 'back', atMs: now.wallMs + leftMs } as const
    return { ...common, title: `${name} is rebooting`, doing: 'Waiting for it to boot', due }
  }
  const seen = state.hostsNow[name]
  if (seen?.verdict !== 'up' || peers?.inMaintenance.includes(name) !== true) return undefined
  return { ...PLANNED_WORK, title: `${name} is in maintenance mode in Proxmox`, sinceMs: seen.verdictSince.wallMs }
}

function nameOf(target: string): string {
  return targetDisplayName(target).replace(/^outlet /, 'Outlet ')
}

function outletCauses(site: Site, requests: ReadonlyMap<string, readonly PowerRequest[]>): readonly Cause[] {
  const targets = new Set([...requests.keys(), ...operationsIn(site.state.operations).map(({ target }) => target)])
  return [...targets].flatMap((target): Cause[] => {
    if (!target.startsWith(OUTLET_PREFIX)) return []
    const those = requests.get(target) ?? []
    const situation = keptOff(target, those) ?? beingSwitched(site, target, those, 0)
    return situation === undefined ? [] : [{ id: `host/${target}`, kind: 'host', hosts: [target], ...situation }]
  })
}

/**
 * Merges the causes of hosts that failed together in a storm. A host that was already down before the storm remains a
 * separate problem.
 */
function withStorms({ state }: Site, causes: readonly Cause[]): readonly Cause[] {
  let merged = causes
  for (const [cluster, since] of Object.entries(state.roundNow.now?.storms ?? {})) {
    const lost = merged.filter((cause) => cause.cluster === cluster && !cause.planned && cause.sinceMs >= since.wallMs)
    if (lost.length < 2) continue
    const hosts = lost.flatMap(({ host }) => host ?? [])
    const parts = new Set(lost)
    const storm: Cause = {
      ...{ id: `storm/${cluster}`, kind: 'storm', planned: false, severity: 'critical', sinceMs: since.wallMs },
      ...{ cluster, clusters: [cluster], hosts },
      title: namesAre(hosts, 'down'),
      detail: 'They stopped responding at the same time, so they probably share a cause.',
      doing: 'Power cycles are suspended',
      action: 'Check their shared network and power supply.',
    }
    merged = [storm, ...merged.filter((cause) => !parts.has(cause))]
  }
  return merged
}

function unknownCause(unknown: readonly LiveHostState[]): readonly Cause[] {
  const [first] = unknown
  if (first === undefined) return []
  const hosts = unknown.map(({ host }) => host)
  return [
    {
      ...{ id: 'unknown', kind: 'unknown', planned: false, severity: 'warning', hosts },
      title: `The state of ${someNames(hosts)} is unknown`,
      doing: 'Hosts will not be power-cycled while their state is unknown',
      host: hosts.length === 1 ? first.host : undefined,
      sinceMs: first.verdictSince.wallMs,
    },
  ]
}

function pauseCauses({ state }: Site): readonly Cause[] {
  const pauses = requestsIn(state.requests).filter(
    ({ purpose, goal }) => purpose === 'operator' && goal === 'hands-off',
  )
  return [...new Map(pauses.map((request) => [request.target, request]))].map(([target, request]) => ({
    ...describeRequest(request, 'ends'),
    id: `pause/${target}`,
    kind: 'pause',
    title: target === '*' ? 'Recovery is paused' : `Recovery of ${target} is paused`,
    doing: 'Failures are reported, but nothing will be power-cycled',
    host: target === '*' ? undefined : target,
  }))
}

/** Returns the guests that Proxmox lists on a host and that should be running. */
export function guestsOn(site: Site, host: string, cluster: string): readonly GuestModel[] {
  const node = nodeOfHost(site, cluster, host)
  return modelOf(site, cluster)?.guests.filter((guest) => guest.node === node && shouldRun(guest) === true) ?? []
}

/** Describes what has become of the guests of a failed host. */
export function guestEffects(site: Site, host: string, cluster: string): readonly Consequence[] {
  const node = nodeOfHost(site, cluster, host)
  const former = (site.formerGuests?.[`host/${host}`] ?? []).flatMap(
    (id) => guestOf(site, { cluster, guest: id.slice(cluster.length + 1) }) ?? [],
  )
  const moved = former.filter((guest) => guest.node !== node && isManagedByHa(guest))
  const stopped = guestsOn(site, host, cluster).filter(({ running }) => running !== true)
  const waiting = stopped.filter(isManagedByHa)
  const down = stopped.filter((guest) => !isManagedByHa(guest))
  const names = (guests: readonly GuestModel[]) => guests.map(guestTitle)
  const effects: readonly (readonly [readonly GuestModel[], Consequence])[] = [
    [moved, { severity: 'info', sentence: `HA moved ${someNames(names(moved))}` }],
    [
      waiting,
      {
        severity: 'warning',
        sentence: namesAre(names(waiting), `down until HA moves ${waiting.length === 1 ? 'it' : 'them'}`),
      },
    ],
    [down, { severity: 'critical', sentence: namesAre(names(down), 'down') }],
  ]
  return effects.filter(([guests]) => guests.length > 0).map(([, effect]) => effect)
}
