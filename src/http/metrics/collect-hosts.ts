import type { Device, Outlet } from '../../api/power.ts'
import { maxValue } from '../../core/large-arrays.ts'
import { isManagedElsewhere } from '../../core/power/managed-elsewhere.ts'
import { getPresence } from '../../core/power/presence/presence.ts'
import { findLatestRecoveryProof, lastMeasuredMs } from '../../core/queries/proofs.ts'
import type { Verdict } from '../../core/state/features/evidence.ts'
import type { OperationPhase, OutletStep, PowerOperation } from '../../core/state/features/power.ts'
import type { HostPolicy } from '../../core/state/policy.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import type { ProbeStats } from '../../ports/daemon.ts'
import { listDeviceViews, listOutletViews } from '../views/power.ts'
import { msUntilDue } from '../views/timestamps.ts'
import { asNumber, type SampleRecorder } from './table.ts'

const VERDICTS: readonly Verdict[] = ['up', 'wedged', 'down', 'unknown']

export function collectHosts(state: State, put: SampleRecorder): void {
  for (const host of state.policy.hosts) collectHost(host, state, put)
}

function collectHost(host: HostPolicy, state: State, put: SampleRecorder): void {
  const labels = { host: host.name, cluster: host.cluster }
  const hostStatus = state.liveHosts[host.name]
  const record = state.hosts[host.name]
  const verdict = hostStatus?.verdict ?? 'unknown'
  put('proxmox_watchdog_host_up', labels, asNumber(verdict === 'up'))
  for (const candidate of VERDICTS) {
    put('proxmox_watchdog_host_verdict', { ...labels, verdict: candidate }, asNumber(candidate === verdict))
  }
  put('proxmox_watchdog_host_consecutive_failures', labels, hostStatus?.failures ?? 0)
  if (hostStatus?.lastLifeAt !== undefined) {
    put('proxmox_watchdog_host_last_life_timestamp_seconds', labels, hostStatus.lastLifeAt.wallMs / 1000)
  }
  put(
    'proxmox_watchdog_host_hands_off',
    labels,
    asNumber(isManagedElsewhere(state, host) || getPresence(state, host).excuse === 'left-off'),
  )
  put('proxmox_watchdog_host_outage_power_cycles', labels, record?.outage?.cycles ?? 0)
  put('proxmox_watchdog_host_power_cycle_limit', labels, state.policy.maxCyclesPerOutage)
  put('proxmox_watchdog_host_lockout', labels, asNumber(record?.lockout !== undefined))
  put('proxmox_watchdog_host_mapping_suspect', labels, asNumber(record?.mappingSuspect !== undefined))
  if (host.levels.length > 0) {
    const provedMs = findLatestRecoveryProof(state, host)?.at.wallMs ?? 0
    put('proxmox_watchdog_host_recovery_proved_timestamp_seconds', labels, provedMs / 1000)
  }
  const bootMs = lastMeasuredMs(state, host.name, 'bootMs')
  if (bootMs !== undefined) put('proxmox_watchdog_host_recovery_boot_seconds', labels, bootMs / 1000)
  for (const guard of new Set(hostStatus?.refusals.map((refusal) => refusal.code) ?? [])) {
    put('proxmox_watchdog_guard_holding', { ...labels, guard }, 1)
  }
}

export function collectProbes(state: State, stats: readonly ProbeStats[], put: SampleRecorder): void {
  const clusters = new Map(state.policy.hosts.map((host) => [host.name, host.cluster]))
  for (const stat of stats) {
    const cluster = clusters.get(stat.target)
    // Skip the statistics of hosts that were removed by a configuration reload.
    if (stat.targetKind === 'host' && cluster !== undefined) collectProbe(stat, cluster, put)
  }
  for (const { name } of state.policy.references) {
    const referenceStats = stats.filter(
      (stat) => stat.targetKind === 'reference' && stat.target === name && stat.last !== undefined,
    )
    if (referenceStats.length === 0) continue
    put(
      'proxmox_watchdog_reference_up',
      { reference: name },
      asNumber(referenceStats.some((stat) => stat.last?.outcome === 'life')),
    )
  }
  const round = state.liveRound.now
  put('proxmox_watchdog_self_isolated', {}, asNumber(round?.isolatedSince !== undefined))
  for (const cluster of new Set(clusters.values())) {
    put('proxmox_watchdog_storm', { cluster }, asNumber(round?.storms[cluster] !== undefined))
  }
}

function collectProbe(stat: ProbeStats, cluster: string, put: SampleRecorder): void {
  const labels = { host: stat.target, cluster, channel: stat.channel, kind: stat.kind }
  if (stat.last !== undefined) {
    put('proxmox_watchdog_probe_success', labels, asNumber(stat.last.outcome === 'life'))
    put('proxmox_watchdog_probe_duration_seconds', labels, Math.round(stat.last.durationMs * 1000) / 1_000_000)
  }
  put('proxmox_watchdog_probe_attempts_total', labels, stat.replyCount + stat.silence + stat.errorCount)
  put('proxmox_watchdog_probe_failures_total', labels, stat.silence)
  put('proxmox_watchdog_probe_broken_total', labels, stat.errorCount)
}

const OPERATION_KINDS: readonly PowerOperation['kind'][] = ['cycle', 'off', 'on']
const OPERATION_PHASES: readonly OperationPhase[] = ['checking', 'all-off', 'holding', 'all-on', 'stuck']
const OUTLET_STEPS: readonly OutletStep[] = ['planned', 'arming', 'turning-off', 'off', 'turning-on', 'settling', 'on']

export function collectPower(state: State, now: Instant, put: SampleRecorder): void {
  for (const outlet of listOutletViews(state, now)) collectOutlet(outlet, put)
  for (const device of listDeviceViews(state, now)) collectDevice(device, put)
  collectOperations(Object.values(state.operations), now, put)
}

function collectOutlet(outlet: Outlet, put: SampleRecorder): void {
  const labels = {
    device: outlet.device,
    outlet: outlet.outlet,
    label: outlet.label ?? '',
    host: outlet.host ?? '',
    cluster: outlet.cluster ?? '',
  }
  if (outlet.state !== 'unknown') put('proxmox_watchdog_outlet_on', labels, asNumber(outlet.state === 'on'))
  if (outlet.watts !== undefined) put('proxmox_watchdog_outlet_power_watts', labels, outlet.watts)
  if (outlet.maxWatts !== undefined) put('proxmox_watchdog_outlet_power_limit_watts', labels, outlet.maxWatts)
  put('proxmox_watchdog_outlet_owed_on', labels, asNumber(outlet.offByUs))
}

function collectDevice(device: Device, put: SampleRecorder): void {
  const labels = { device: device.name, driver: device.driver }
  if (device.reachable !== null) put('proxmox_watchdog_power_device_up', labels, asNumber(device.reachable))
  put('proxmox_watchdog_power_device_consecutive_failures', labels, device.failures)
  if (device.reachable === false && device.lastError !== undefined) {
    put('proxmox_watchdog_power_device_error', { ...labels, code: device.lastError.code }, 1)
  }
  if (device.identityOk !== undefined) {
    put('proxmox_watchdog_power_device_identity_ok', labels, asNumber(device.identityOk))
  }
}

function collectOperations(operations: readonly PowerOperation[], now: Instant, put: SampleRecorder): void {
  for (const kind of OPERATION_KINDS) {
    for (const barrier of OPERATION_PHASES) {
      const count = operations.filter((operation) => operation.kind === kind && operation.phase === barrier).length
      put('proxmox_watchdog_power_operations', { kind, barrier }, count)
    }
  }
  const outlets = operations.flatMap((operation) => operation.outlets)
  for (const step of OUTLET_STEPS) {
    put('proxmox_watchdog_power_operation_outlets', { step }, outlets.filter((outlet) => outlet.step === step).length)
  }
  const overdueMs = operations.map((operation) =>
    operation.mustBeOnBy === undefined ? 0 : -msUntilDue(operation.mustBeOnBy, now),
  )
  put('proxmox_watchdog_power_operation_on_overdue_seconds', {}, maxValue(overdueMs) / 1000)
}
