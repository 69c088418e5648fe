import { findAddressOwner } from '../../../../src/lab/world/cluster/serving.ts'
import type { ClusterNode, Host } from '../../../../src/lab/world/index.ts'
import type { Site } from '../site.ts'
import { serviceAddress } from './build.ts'
import type { Chronicle } from './chronicle.ts'
import type { Circumstance } from './findings.ts'
import { type SiteSpec, traitsOf } from './traits.ts'

const FIRST_ROUND_MS = 10_000
/** A boot that takes longer outlasts the three checks. */
const SLOW_BOOT_MS = 105_000
const BOOT_GRACE_MS = 600_000
const LONG_BEFORE_MS = 600_000
/** A blackout this soon after a host fell silent can explain that silence. */
const SAME_BLACKOUT_MS = 150_000
const TASK_POLL_MS = 30_000

/** Lists what is also so in the world when a rule is broken. */
export function listCircumstances(site: Site, spec: SiteSpec, chronicle: Chronicle, subject: string): Circumstance[] {
  const { world, cluster, network, watchdog, watchdogs, surroundings } = site
  // A pair has an instance outside the cluster.
  const ownNode = cluster.nodes.find(({ name }) => watchdogs.every(({ guest }) => guest?.node === name))
  const ownAbsence = chronicle.absenceOf(ownNode)
  const others = cluster.nodes.filter(({ name }) => name !== subject)
  const subjectNode = cluster.nodes.find(({ name }) => name === subject)
  const absence = chronicle.absenceOf(subjectNode)
  const subjectGuest = cluster.guests.find(({ name }) => name === subject)
  const guestAbsence = chronicle.absenceOf(subjectGuest)
  const guestStop = subjectGuest && chronicle.stoppedGuests.get(subjectGuest)
  const guestNodeAbsence = chronicle.absenceOf(cluster.nodes.find(({ name }) => name === subjectGuest?.node))
  // The configuration has the nodes on the outlets in their order.
  const outlet = subjectNode?.host.supplies[0]
  const intended = spec.mapping === 'swapped' ? outlet && cluster.nodes[outlet.index] : undefined
  const intendedAbsence = chronicle.absenceOf(intended)
  const router = chronicle.absenceAt(surroundings.gateway)
  const routerNode = findAddressOwner(cluster, surroundings.gateway).node
  const routerHost = routerNode?.host

  const { mainsFailedAtMs } = chronicle
  const all: Record<Circumstance, boolean> = {
    'database damaged in a power failure': chronicle.wasDamagedInPowerFailure,
    'other node asleep': others.some((node) => chronicle.absenceOf(node)?.isAsleep),
    'other node hung just after its cut': chronicle.cutBeforeOtherHang.has(subject),
    'spare lost power': spec.spare === 'yes' && subjectNode === cluster.nodes.at(-1) && absence?.by === 'power',
    'spare hung without a meter':
      spec.spare === 'yes' &&
      spec.outlets === 'unmetered' &&
      subjectNode === cluster.nodes.at(-1) &&
      subjectNode?.host.state === 'hung',
    'reset by HA without quorum':
      spec.ha === 'yes' && absence?.by === 'fault' && !cluster.nodes.some(({ quorate }) => quorate),
    'hung when started by hand after the plan':
      absence?.isAfterPlan === true && traitsOf(spec).firmware !== 'powers on',
    'router’s node hung in an update': routerHost?.state === 'hung' && chronicle.rebootedByUpdate.has(routerHost.name),
    'router’s node hung when started by hand after the plan':
      chronicle.absenceOf(routerNode)?.isAfterPlan === true && traitsOf(spec).firmware !== 'powers on',
    'own outlet off': ownNode !== undefined && ownNode === subjectNode && outlet?.on === false,
    'watchdog just started': world.nowMs - watchdog.startedAtMs < FIRST_ROUND_MS,
    'clock not yet set': watchdogs.some(({ machine }) => machine.wallClockOffsetMs < 0),
    'standby close to running power':
      spec.watts === '6.5 and 9' && spec.outlets === undefined && subjectNode?.host.state === 'standby',
    'no outlets': spec.outlets === 'none',
    'router on another node': spec.router === 'guest' && (spec.on?.router ?? 'pve1') !== subject,
    'single node': cluster.nodes.length === 1,
    'router is a guest': spec.router === 'guest',
    'no quorum': !cluster.nodes.some(({ quorate }) => quorate),
    'other node failed': others.some((node) => hasFailed(site, chronicle, node)),
    'rebooted by an update': chronicle.rebootedByUpdate.has(subject),
    'cables swapped': spec.mapping === 'swapped',
    'meters showed the swap': chronicle.contradictedOutlets.size > 0,
    'mistaken for a node that was shut down':
      intendedAbsence?.by === 'owner' && intendedAbsence.isShutdown === true && !intendedAbsence.hadFailed,
    'Ceph error': cluster.cephFault !== undefined,
    'router down': !network.isRouting,
    'router stopped on a running node':
      router?.by === 'watchdog' && routerHost?.state === 'up' && routerHost.sinceMs < router.atMs,
    'no way to tell': !network.isRouting || !watchdogs.some(({ isRunning }) => isRunning),
    'own guest without quorum': ownNode?.host.state === 'up' && !ownNode.quorate && !watchdog.isRunning,
    'card dead': world.hosts.some(({ name, isNetworkDown }) => name === subject && isNetworkDown),
    'rebooting after a panic': chronicle.panicked.has(subject),
    'boot never measured': !chronicle.boots.isMeasured(subject),
    'reset by HA while wedged': spec.ha === 'yes' && chronicle.resetWhileWedged.has(subject),
    'other node failed long before it': others.some((node) => {
      const other = chronicle.absenceOf(node)
      if (other?.by !== 'fault' || absence === undefined) return false
      // A node that hangs in its boot has been away from its cluster for longer.
      const leftAtMs = Math.min(other.atMs, chronicle.quorateAtMs.get(node.name) ?? other.atMs)
      return absence.atMs - leftAtMs > LONG_BEFORE_MS
    }),
    'went down unwatched': absence?.isUnwatched === true,
    'only its peers saw it leave': chronicle.hasLeftUnannounced(subjectNode) && others.some(({ running }) => running),
    'other nodes are off': others.length > 0 && others.every(({ host }) => ['standby', 'off'].includes(host.state)),
    'mistaken for a node of the plan':
      intended !== undefined && intended !== subjectNode && chronicle.isLeftToPlan(intended),
    'started ahead of the plan, without a meter':
      spec.outlets === 'unmetered' && chronicle.startedAheadOfPlan.has(subject),
    'switch just back': !network.isSwitchDown && site.time.nowMs - network.switchChangedAtMs < 60_000,
    'blackout just after its shutdown':
      absence?.isShutdown === true &&
      mainsFailedAtMs > absence.atMs &&
      mainsFailedAtMs - absence.atMs < SAME_BLACKOUT_MS,
    'upsd down before the power failure':
      !world.mainsOn && chronicle.absenceAt(serviceAddress(spec, 'upsd'))?.isOnBattery === false,
    'reset by hand': chronicle.resetInMorning.has(subject),
    'meter knows this boot':
      chronicle.boots.isMeasured(subject) &&
      (spec.outlets ?? spec.meter ?? spec.mapping) === undefined &&
      Number(traitsOf(spec).bootSeconds) * 1000 > SLOW_BOOT_MS,
    'upsd lost on battery': chronicle.absenceAt(serviceAddress(spec, 'upsd'))?.isOnBattery === true,
    'upsd silent on battery': chronicle.wasUpsdSilentOnBattery,
    'powered off just before its node failed':
      subjectGuest !== undefined &&
      guestAbsence?.isStopUnseen === true &&
      chronicle.stoppedGuests.get(subjectGuest)?.isThroughProxmox === false,
    'shut down just before its node failed':
      guestStop?.isThroughProxmox === true &&
      guestNodeAbsence?.by === 'fault' &&
      Math.abs(guestNodeAbsence.atMs - guestStop.atMs) < TASK_POLL_MS,
    'lost with a node that is back':
      guestAbsence?.by === 'fault' && guestAbsence.isWithNode === true && guestNodeAbsence === undefined,
    'upsd shut down by its owner': chronicle.absenceAt(serviceAddress(spec, 'upsd'))?.by === 'owner',
    'only its power devices in reach': network.isSwitchDown,
    'no node had its address lately': site.time.nowMs - chronicle.withoutAddressAtMs < LONG_BEFORE_MS,
    'nothing else to fall silent': spec.upses === undefined || spec.upsd !== undefined,
    'several subnets': spec.subnets !== undefined,
    'firmware stays off':
      traitsOf(spec).firmware !== 'powers on' &&
      world.hosts.some(({ name, state }) => state === 'standby' && world.cuts.some(({ host }) => host === name)),
    'own node off': ownNode?.host.state === 'standby',
    'own node shut down by its owner': ownAbsence?.by === 'owner',
    'own node shut down on battery': ownAbsence?.by === 'watchdog' && ownAbsence.isOnBattery,
    'low battery without a primary': chronicle.wasBatteryLow && spec.primary === undefined,
    'own node failed': ownAbsence?.by === 'fault' || (ownNode !== undefined && isOutOfAction(ownNode.host)),
  }
  return (Object.keys(all) as Circumstance[]).filter((circumstance) => all[circumstance])
}

/** A node whose reboot is overdue, or that stays off after that reboot was cut, has failed although its owner began it. */
function hasFailed({ world }: Site, chronicle: Chronicle, node: ClusterNode): boolean {
  const { by, isShutdown, atMs = 0 } = chronicle.absenceOf(node) ?? {}
  const wasCut = world.cuts.some((cut) => cut.host === node.name && cut.by === 'command' && cut.atMs > atMs)
  const staysOff = by === 'owner' && !isShutdown && wasCut && node.host.state === 'standby'
  const isOverdue = chronicle.boots.isInFirmware(node) && world.nowMs - atMs > BOOT_GRACE_MS
  return by === 'fault' || node.host.isNetworkDown || staysOff || isOverdue
}

/** Reports whether a host cannot be reached, hangs, or is in a boot that will hang, whoever had stopped it before. */
function isOutOfAction({ state, isNetworkDown, remainingBootFailures }: Host): boolean {
  return isNetworkDown || state === 'hung' || (state === 'booting' && remainingBootFailures > 0)
}
