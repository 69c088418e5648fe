import { EVENT_CODES } from '../../core/codes.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import type { Event, State } from '../../core/state/types.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { PairStatus } from '../../ports/pair.ts'
import { isStoreWritable } from '../views/status.ts'
import { asNumber, type SampleRecorder } from './table.ts'

export function collectWatchdog(daemon: Daemon, put: SampleRecorder): void {
  const health = daemon.health()
  put('proxmox_watchdog_loop_lag_seconds', {}, health.loopLagMs / 1000)
  put('proxmox_watchdog_last_round_timestamp_seconds', {}, (health.lastRoundAt?.wallMs ?? 0) / 1000)
  put('proxmox_watchdog_rounds_total', {}, health.rounds)
  put('proxmox_watchdog_rounds_late_total', {}, health.lateRounds)
  put('proxmox_watchdog_store_writable', {}, asNumber(isStoreWritable(daemon)))
  put('proxmox_watchdog_live', {}, asNumber(health.live))
  const mode = getEffectiveMode(daemon.state())
  for (const candidate of ['dry-run', 'act']) {
    put('proxmox_watchdog_mode_info', { mode: candidate }, asNumber(candidate === mode))
  }
  put('proxmox_watchdog_build_info', { version: daemon.info.version, node: process.version }, 1)
  put('process_start_time_seconds', {}, daemon.info.startedAt.wallMs / 1000)
  const { user, system } = process.cpuUsage()
  put('process_cpu_seconds_total', {}, (user + system) / 1_000_000)
  put('process_resident_memory_bytes', {}, process.memoryUsage.rss())
  if (daemon.pair !== undefined) collectInstances(daemon.pair.status(), put)
}

function collectInstances(
  { role, leader, etcdError, unreplicatedRowCount, lastTransactionDurationMs, instances }: PairStatus,
  put: SampleRecorder,
): void {
  put('proxmox_watchdog_pair_leader', {}, asNumber(role === 'leader'))
  put('proxmox_watchdog_pair_etcd_up', {}, asNumber(etcdError === undefined))
  put('proxmox_watchdog_pair_uncopied_rows', {}, unreplicatedRowCount)
  if (lastTransactionDurationMs !== undefined)
    put('proxmox_watchdog_pair_transaction_seconds', {}, lastTransactionDurationMs / 1000)
  if (leader?.since !== undefined) {
    put('proxmox_watchdog_pair_leader_since_timestamp_seconds', { leader: leader.name }, leader.since.wallMs / 1000)
  }
  for (const { name: vantage, role, hostVerdicts } of instances) {
    if (etcdError === undefined)
      put('proxmox_watchdog_pair_instance_up', { vantage }, asNumber(role !== 'not-responding'))
    for (const [host, { verdict, answerMs, loss }] of Object.entries(hostVerdicts)) {
      const labels = { vantage, host }
      put('proxmox_watchdog_vantage_host_up', labels, asNumber(verdict === 'up'))
      put('proxmox_watchdog_vantage_loss_ratio', labels, loss)
      if (answerMs !== undefined) put('proxmox_watchdog_vantage_latency_seconds', labels, answerMs / 1000)
    }
  }
}

/**
 * Counts the events that occur after this object is created. These counters are the only state that the metrics code
 * keeps.
 */
export class EventCounters {
  readonly #eventsByCode = new Map<string, number>()
  readonly #cyclesByHost = new Map<string, number>()
  readonly #dryRunCyclesByHost = new Map<string, number>()
  readonly #refusalsByHost = new Map<string, Map<string, number>>()
  readonly #unsubscribe: () => void

  constructor(daemon: Daemon) {
    this.#unsubscribe = daemon.subscribe((event) => this.#countEvent(event))
  }

  #countEvent(event: Event): void {
    increment(this.#eventsByCode, event.code)
    if (event.host === undefined) return
    if (event.code === 'cycle-begun') increment(this.#cyclesByHost, event.host)
    if (event.code === 'cycle-would-begin') increment(this.#dryRunCyclesByHost, event.host)
    if (event.code === 'refused') {
      const refusals = this.#refusalsByHost.getOrInsertComputed(event.host, () => new Map<string, number>())
      for (const guard of event.guards ?? []) increment(refusals, guard)
    }
  }

  /**
   * Exports the counters. Event and power cycle counters are exported even when they are 0, so that the PromQL function
   * `increase()` detects the first increment.
   */
  collect(state: State, put: SampleRecorder): void {
    for (const [code, [severity]] of Object.entries(EVENT_CODES)) {
      put('proxmox_watchdog_events_total', { code, severity }, this.#eventsByCode.get(code) ?? 0)
    }
    for (const { name, cluster } of state.policy.hosts) {
      const labels = { host: name, cluster }
      put('proxmox_watchdog_host_power_cycles_total', labels, this.#cyclesByHost.get(name) ?? 0)
      put('proxmox_watchdog_host_would_power_cycles_total', labels, this.#dryRunCyclesByHost.get(name) ?? 0)
      for (const [guard, count] of this.#refusalsByHost.get(name) ?? []) {
        put('proxmox_watchdog_guard_refusals_total', { ...labels, guard }, count)
      }
    }
  }

  close(): void {
    this.#unsubscribe()
  }
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}
