import type { EventCode } from '../../core/codes.ts'
import { formatDurationText } from '../../core/format.ts'
import type { Event } from '../../core/state/types.ts'
import type { Lab } from '../../lab/servers/index.ts'
import { FAMILIAR_GUESTS, LAB_UPTIME_MS } from '../../lab/world/cluster/home-cluster.ts'
import { homeClusterSpec, homeLabWithUps, type WorldSpec } from '../../lab/world/index.ts'
import type { Clock } from '../../ports/clock.ts'
import type { RunningDaemon } from '../daemon.ts'
import type { Narrator } from './narrator.ts'

export type TourOutcome = 'done' | 'failed' | 'interrupted'

type TourContext = {
  readonly lab: Lab
  readonly daemon: RunningDaemon
  readonly narrator: Narrator
  readonly clock: Clock
  readonly signal: AbortSignal
}

const HUNG_HOST = 'pve3'
const LOST_GUEST = { name: 'c3', key: 'main/lxc/103' }
const STEPS = ['host-down', 'cycle-begun', 'outlets-off', 'cycle-done', 'host-recovered', 'guest-started'] as const
/** The tour fails if a step takes longer than this in simulated time. Normal steps are much shorter. */
const STEP_TIMEOUT_MS = 40 * 60_000
/** The README's table assumes this boot time. */
const NODE_BOOT_MS = 60_000

/** Returns the home lab with its familiar guests. The guest of the host that will hang lacks "Start at boot". */
export function buildTourLab(): WorldSpec {
  const cluster = homeClusterSpec()
  const guests = [...(cluster.guests ?? []), ...FAMILIAR_GUESTS].map((guest) =>
    guest.name === LOST_GUEST.name ? { ...guest, onboot: false } : guest,
  )
  const backupJobs = cluster.backupJobs?.map((job) => ({
    ...job,
    vmids: job.vmids?.concat(FAMILIAR_GUESTS.map(({ vmid }) => vmid)),
  }))
  const lab = homeLabWithUps()
  const hosts = lab.hosts.map((host) => ({ bootMs: NODE_BOOT_MS, ...host }))
  return { ...lab, hosts, clusters: [{ ...cluster, guests, backupJobs, initialUptimeMs: LAB_UPTIME_MS }] }
}

/**
 * Makes one simulated host hang, and waits until the watchdog has detected the failure, power-cycled the host and
 * started its guest again.
 */
export async function runTour(context: TourContext): Promise<TourOutcome> {
  const events: Event[] = []
  const unsubscribe = context.daemon.subscribe((event) => events.push(event))
  context.narrator.showMessageEdits = false
  try {
    if (!(await waitUntilAllUp(context))) return stopTour(context)
    // The watchdog switches no outlet during its startup grace period, which ends while the host fails its checks.
    // The host hangs halfway between two checks, as it does on average.
    await context.clock.sleep(1.5 * context.daemon.state().policy.intervalMs, context.signal)
    if (context.signal.aborted) return 'interrupted'
    await context.lab.applyAction({ kind: 'hang', host: HUNG_HOST })
    context.narrator.printLabChange(
      context.clock.now().monoMs,
      `${HUNG_HOST} hangs: it still draws power, but its kernel no longer responds.`,
    )
    const hungAt = context.clock.now().monoMs
    for (const code of STEPS) {
      if (!(await waitForEvent(context, events, code))) return stopTour(context)
    }
    printTourSummary(context, events, hungAt)
    return 'done'
  } finally {
    context.narrator.showMessageEdits = true
    unsubscribe()
  }
}

function stopTour({ signal, narrator }: TourContext): TourOutcome {
  if (signal.aborted) return 'interrupted'
  narrator.printWithoutTimestamp(
    '  The tour timed out waiting for its next step. This is an internal error; please report it with the lines above.',
  )
  return 'failed'
}

async function waitUntilAllUp({ daemon, clock, signal }: TourContext): Promise<boolean> {
  const deadlineMs = clock.now().monoMs + STEP_TIMEOUT_MS
  while (!signal.aborted && clock.now().monoMs < deadlineMs) {
    const state = daemon.state()
    if (state.policy.hosts.every(({ name }) => state.liveHosts[name]?.verdict === 'up')) return true
    await clock.sleep(1_000, signal)
  }
  return false
}

function findStep(events: readonly Event[], code: EventCode): Event | undefined {
  return events.find(
    (event) => event.code === code && (event.host === HUNG_HOST || event.facts?.guest === LOST_GUEST.key),
  )
}

async function waitForEvent(
  { daemon, clock, signal }: TourContext,
  events: readonly Event[],
  code: EventCode,
): Promise<boolean> {
  const hasOccurred = () => findStep(events, code) !== undefined
  const deadlineMs = clock.now().monoMs + STEP_TIMEOUT_MS
  const waitController = new AbortController()
  const unsubscribe = daemon.subscribe(() => {
    if (hasOccurred()) waitController.abort()
  })
  const combinedSignal = AbortSignal.any([signal, waitController.signal])
  if (!hasOccurred()) await clock.sleep(Math.max(0, deadlineMs - clock.now().monoMs), combinedSignal)
  unsubscribe()
  return hasOccurred()
}

function printTourSummary(
  { narrator, daemon, lab, clock }: TourContext,
  events: readonly Event[],
  hungAt: number,
): void {
  const eventTimeMs = (code: EventCode) => findStep(events, code)?.at.monoMs ?? hungAt
  const totalMs = Math.max(eventTimeMs('host-recovered'), eventTimeMs('guest-started')) - hungAt
  const state = daemon.state()
  const cutHosts = lab.state().cuts.map(({ host }) => host)
  const violations = lab.state().violations.length
  narrator.printHeading('Summary')
  narrator.printWithoutTimestamp(
    `  ${HUNG_HOST} was declared down ${formatDurationText(eventTimeMs('host-down') - hungAt)} after it hung, having failed ${state.policy.failureThreshold} checks in a row.`,
  )
  narrator.printWithoutTimestamp(
    `  Its outlet was confirmed to be off ${formatDurationText(eventTimeMs('outlets-off') - eventTimeMs('host-down'))} later, and stayed off for ${formatDurationText(eventTimeMs('outlets-turning-on') - eventTimeMs('outlets-off'))}.`,
  )
  narrator.printWithoutTimestamp(
    `  It responded again ${formatDurationText(eventTimeMs('host-recovered') - eventTimeMs('outlets-turning-on'))} after its outlet was turned on.`,
  )
  narrator.printWithoutTimestamp(
    `  Its guest ${LOST_GUEST.name} has no "Start at boot", so Proxmox left it off. The watchdog started it, because it had been running.`,
  )
  narrator.printWithoutTimestamp(
    `  Total time to recovery: ${formatDurationText(totalMs)} of simulated time, ${formatDurationText(totalMs / clock.pace)} of real time.`,
  )
  narrator.printWithoutTimestamp(
    `  Power was cut ${cutHosts.length === 1 ? 'once' : `${cutHosts.length} times`} (${[...new Set(cutHosts)].join(', ')}); no other host was affected.`,
  )
  if (violations > 0)
    narrator.printWithoutTimestamp(`  The strip recorded ${violations} protocol violations. This is an internal error.`)
  narrator.printWithoutTimestamp(
    `  ${HUNG_HOST} has used 1 of ${state.policy.maxCyclesPerOutage} allowed power cycles. The count will reset once it has been healthy for ${formatDurationText(state.policy.clearAfterHealthyMs)}.`,
  )
}
