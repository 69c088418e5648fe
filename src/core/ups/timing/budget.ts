import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import { derived, memoized } from '../../state/derived.ts'
import type { PowerSite, SiteNode } from '../../state/features/ups-site.ts'
import type { State } from '../../state/types.ts'
import type { FedHost, StagePolicy, UpsPolicy } from '../../state/ups-policy.ts'
import { guestOrders, runningOn } from '../guests/progress.ts'
import { votesWithout } from '../ha/quorum.ts'
import { learnedGuest, learnedMs, learnedNode } from './learned.ts'

/** What HA takes to let go, and Ceph to take its flag. */
export const HA_NEED_MS = 30_000

export type Budget = {
  /**
   * What it takes to bring down all that the plan shuts down on this UPS, stage after stage; with the ten minutes that an
   * HA which cannot be disarmed holds its watchdogs, where the battery has them. Where not the stages go together.
   */
  readonly needMs: number
  /** What the UPS reckons that its battery has, at its present load. */
  readonly runtimeMs?: number
  /** What would be left then, beyond what the plan keeps in hand; negative: the battery is too small. */
  readonly marginMs?: number
}

/** The battery of a UPS against what has to be done on it; undefined where the plan shuts nothing down there. */
export function budgetOf(state: State, policy: UpsPolicy, unit: string): Budget | undefined {
  const fed = policy.hosts.filter(({ units }) => units.includes(unit))
  let needMs = 0
  for (const { hosts } of policy.stages) {
    needMs += stageNeedMs(fed.filter(({ host }) => hosts.includes(host)).map((one) => needOf(state, policy, one)))
  }
  if (needMs === 0) return undefined
  needMs += HA_NEED_MS
  const runtimeMs = state.upsNow[unit]?.heard?.runtimeMs
  const waitMs = Math.max(0, ...sitesOn(state, fed).flatMap((site) => waitsOf(site, policy)))
  if (runtimeMs === undefined || runtimeMs >= needMs + waitMs + policy.marginMs) needMs += waitMs
  return runtimeMs === undefined ? { needMs } : { needMs, runtimeMs, marginMs: runtimeMs - needMs - policy.marginMs }
}

function sitesOn({ powerSites }: State, fed: readonly FedHost[]): readonly PowerSite[] {
  return Object.values(powerSites).filter(({ nodes }) => nodes.some(({ host }) => fed.some((one) => one.host === host)))
}

function waitsOf(site: PowerSite, { stages }: UpsPolicy): readonly number[] {
  return stages.map((_stage, index) => lrmWaitMs(site, stages, index))
}

/**
 * How long the watchdogs are held on after that where HA can only ignore its services, as far as a stage waits for it:
 * one that leaves nodes behind without quorum. Nodes that go together, at the end of the battery, wait for nothing.
 */
export function lrmWaitMs(site: PowerSite | undefined, stages: readonly StagePolicy[], upTo: number): number {
  if (site === undefined || site.ha.quiet || site.ha.way !== 'ignore') return 0
  const hosts = stages.slice(0, upTo + 1).flatMap((stage) => stage.hosts)
  const isGone = (node: SiteNode) => node.host !== undefined && hosts.includes(node.host)
  const isLeft = site.nodes.some((node) => node.online && !isGone(node))
  const votes = votesWithout(
    site,
    site.nodes.filter(isGone).map(({ node }) => node),
  )
  return isLeft && (votes === undefined || votes.left < votes.needed) ? LRM_IDLE_MS : 0
}

export type HostNeed = {
  readonly host: string
  readonly guests: number
  readonly guestsMs: number
  readonly nodeMs: number
  /** Both times were measured before; otherwise they are what is configured. */
  readonly learned: boolean
}

/** How long it takes to bring a host down: its guests, group after group, and then itself. */
export function needOf(state: State, policy: UpsPolicy, fed: FedHost): HostNeed {
  const known = needsIn(state.powerSites)(versionOf(state.learnedTimes))(policy)
  const need = known.get(fed.host) ?? reckoned(state, policy, fed)
  known.set(fed.host, need)
  return need
}

/** Each host asks for the needs of all that share its UPS. */
const needsIn = derived((_sites: State['powerSites']) =>
  memoized((_version: object) => memoized((_policy: UpsPolicy) => new Map<string, HostNeed>())),
)
/** Another object after each change, also within one decision. */
const versionOf = derived((_learned: State['learnedTimes']) => ({}))

function reckoned(state: State, policy: UpsPolicy, fed: FedHost): HostNeed {
  const guests = runningOn(state, fed.host)
  let learned = true
  let guestsMs = 0
  for (const group of guestOrders(guests.map(({ guest }) => guest))) {
    const times = group.map(({ guest, downMs }) => {
      const cluster = guests.find((each) => each.guest.guest === guest)?.cluster ?? ''
      const took = learnedMs(state, learnedGuest(cluster, guest))
      if (took === undefined) learned = false
      return took ?? downMs ?? policy.guestDownMs
    })
    guestsMs += Math.max(...times)
  }
  // What is locked holds up nobody, and is given all of its own time.
  const locked = guests.filter(({ guest }) => guest.locked).map(({ guest }) => guest.downMs ?? policy.guestDownMs)
  guestsMs = Math.max(guestsMs, ...locked)
  const node = learnedMs(state, learnedNode(fed.host))
  if (node === undefined) learned = false
  return {
    host: fed.host,
    guests: guests.length,
    guestsMs: Math.min(guestsMs, policy.guestDeadlineMs),
    nodeMs: node ?? policy.nodeDownMs,
    learned,
  }
}

/** Hosts of one stage go side by side, stages one after the other. */
export function stageNeedMs(needs: readonly HostNeed[]): number {
  return Math.max(0, ...needs.map(({ guestsMs, nodeMs }) => guestsMs + nodeMs))
}
