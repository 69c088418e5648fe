import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { EtcdStore } from '../../clients/etcd/etcd-store.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { isIncidentOwnedByLeader, raiseInheritedAlerts, resolveEndedAlerts } from '../../core/pair/incidents.ts'
import { isInstant } from '../../core/pair/shared-clock.ts'
import { getMeta, getRoundState } from '../../core/state/initial.ts'
import type { AlertPath } from '../../engine/alerting/alert-path.ts'
import type { PairDeps, ReplicationPosition } from '../../engine/pair/deps.ts'
import { LeadershipCoordinator } from '../../engine/pair/pair.ts'
import type { HostHistorySource } from '../../ports/daemon.ts'
import { removeOldSecrets } from '../../store/migration/secrets.ts'
import { rowValidationError } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { computeConfigDigests } from './digest.ts'
import { createSilenceReplicator } from './shared-silences.ts'

export type PairServiceDeps = Pick<PairDeps, 'clock' | 'breadcrumbs' | 'queues' | 'state' | 'dispatch'> & {
  readonly version: string
  readonly store: Store
  readonly configuration: Configuration
  readonly hostHistories: HostHistorySource
  readonly alerts: () => AlertPath
  readonly onRoleChange: () => void
  readonly log: (level: 'info' | 'warn', sentence: string) => void
}

/** The number of probe rounds over which packet loss is measured. */
const PACKET_LOSS_WINDOW_SIZE = 20
const INCIDENT_PAGE_SIZE = 500

/** Connects leader election to etcd, the local store and alert delivery when several instances run. */
export class PairService {
  readonly coordinator: LeadershipCoordinator
  readonly #deps: PairServiceDeps
  #instanceInfo: ReturnType<PairDeps['describeInstance']>

  constructor(settings: NonNullable<Configuration['pair']>, deps: PairServiceDeps) {
    const { clock, store } = deps
    this.#deps = deps
    this.#instanceInfo = this.#buildInstanceInfo(deps.configuration)
    this.coordinator = new LeadershipCoordinator({
      ...deps,
      // etcd expires leases in real time, so the lease duration is converted to the time scale of `clock`, which may be
      // accelerated.
      settings: { ...settings, name: settings.name ?? hostname(), leaseMs: settings.leaseMs * clock.pace },
      store: new EtcdStore(settings),
      validateRow: rowValidationError,
      removeOldSecrets,
      replicatedSilences: createSilenceReplicator(store.alerts, clock, () => deps.alerts().handleSilencesChanged()),
      position: {
        load: () => this.#loadPosition(),
        save: (position) => store.alerts.transact((rows) => rows.putRecord('pair', 'position', position)),
      },
      describeInstance: () => this.#instanceInfo,
      measureReachability: (host) => this.#measureReachability(host),
      onChange: (change) => (change === 'role' ? deps.onRoleChange() : this.#syncAlerts()),
    })
  }

  async start(stateLossMessage: string | undefined): Promise<void> {
    await this.#backUpStandaloneState()
    this.coordinator.start(stateLossMessage)
  }

  reconfigure(configuration: Configuration): void {
    this.#instanceInfo = this.#buildInstanceInfo(configuration)
  }

  /**
   * Reports whether this instance should send reminders for an incident. Followers send none for replicated alerts,
   * because the leader owns those incidents.
   */
  shouldRemind(incident: Incident): boolean {
    return getRoundState(this.#deps.state()).pair?.role !== 'follower' || !isIncidentOwnedByLeader(incident)
  }

  #buildInstanceInfo(configuration: Configuration) {
    return { version: this.#deps.version, url: configuration.http.url, settings: computeConfigDigests(configuration) }
  }

  /**
   * Backs up the local state when a standalone instance first joins a pair, because the state in etcd may replace it.
   */
  async #backUpStandaloneState(): Promise<void> {
    const { configuration, store, state, log } = this.#deps
    const file = join(configuration.stateDirectory, 'before-pair.sqlite')
    if (this.#loadPosition() !== undefined || getMeta(state()).epoch === 0 || existsSync(file)) return
    const backupResult = await store.backup(file)
    if (backupResult.ok) log('info', `Backed up the existing state to ${file} before enabling \`pair\`.`)
    else log('warn', backupResult.sentence)
  }

  #loadPosition(): ReplicationPosition | undefined {
    const result = this.#deps.store.alerts.transact((rows) => rows.listRecords('pair')[0]?.[1])
    const position = result.ok ? result.value : undefined
    if (!isRecord(position) || typeof position.count !== 'number' || !isRecord(position.anchor)) return undefined
    return typeof position.anchor.pairMs === 'number' && isInstant(position.anchor.at)
      ? (position as ReplicationPosition)
      : undefined
  }

  #measureReachability(host: string): ReturnType<PairDeps['measureReachability']> {
    const { hostHistories } = this.#deps
    const replies = hostHistories.replies(host, PACKET_LOSS_WINDOW_SIZE).filter((reply) => reply !== 'unknown')
    const lostCount = replies.filter((reply) => reply === 'none').length
    return {
      answerMs: hostHistories.samples(host).at(-1)?.responseTimeMs,
      loss: Math.round((100 * lostCount) / (replies.length || 1)) / 100,
    }
  }

  #syncAlerts(): void {
    const { alerts, state, clock } = this.#deps
    const openIncidents: Incident[] = []
    let beforeId: number | undefined
    do {
      const page = alerts().list({ status: 'firing', limit: INCIDENT_PAGE_SIZE, beforeId })
      openIncidents.push(...page.filter(isIncidentOwnedByLeader))
      beforeId = page.length < INCIDENT_PAGE_SIZE ? undefined : page.at(-1)?.id
    } while (beforeId !== undefined)
    const inherited =
      this.coordinator.term === undefined ? [] : raiseInheritedAlerts(state(), openIncidents, clock.now())
    const updates = [...inherited, ...resolveEndedAlerts(state(), openIncidents, clock.now().wallMs)]
    if (updates.length > 0) void alerts().accept(updates)
  }
}
