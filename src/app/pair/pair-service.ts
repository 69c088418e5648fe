import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { EtcdStore } from '../../clients/etcd/etcd-store.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { endedAlerts, inheritedAlerts, isIncidentOwnedByLeader } from '../../core/pair/incidents.ts'
import { isInstant } from '../../core/pair/pair-time.ts'
import { metaOf, roundOf } from '../../core/state/initial.ts'
import type { AlertPath } from '../../engine/alerting/alert-path.ts'
import { Pair } from '../../engine/pair/pair.ts'
import type { PairParts, ReplicationPosition } from '../../engine/pair/parts.ts'
import type { HostHistorySource } from '../../ports/daemon.ts'
import { rowValidationError } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { configurationDigests } from './digest.ts'
import { sharedSilenceRows } from './side-rows.ts'

export type PairServiceParts = Pick<PairParts, 'clock' | 'breadcrumbs' | 'queues' | 'state' | 'feed'> & {
  readonly version: string
  readonly store: Store
  readonly configuration: Configuration
  readonly histories: HostHistorySource
  readonly alerts: () => AlertPath
  readonly onRole: () => void
  readonly log: (level: 'info' | 'warn', sentence: string) => void
}

/** The number of probe rounds over which packet loss is measured. */
const LOSS_WINDOW_ROUNDS = 20
const INCIDENT_PAGE_SIZE = 500

/** Connects leader election to etcd, the local store and alert delivery when several instances run. */
export class PairService {
  readonly pair: Pair
  readonly #parts: PairServiceParts
  #instanceInfo: ReturnType<PairParts['about']>

  constructor(settings: NonNullable<Configuration['pair']>, parts: PairServiceParts) {
    const { clock, store } = parts
    this.#parts = parts
    this.#instanceInfo = this.#instanceInfoOf(parts.configuration)
    this.pair = new Pair({
      ...parts,
      // etcd measures a lease in real time, regardless of the speed of the clock.
      settings: { ...settings, name: settings.name ?? hostname(), leaseMs: settings.leaseMs * clock.pace },
      store: new EtcdStore(settings),
      troubleWith: rowValidationError,
      sideRows: sharedSilenceRows(store.alerts, clock, () => parts.alerts().silencesChanged()),
      position: {
        load: () => this.#loadPosition(),
        save: (position) => store.alerts.transact((rows) => rows.keep('pair', 'position', position)),
      },
      about: () => this.#instanceInfo,
      measure: (host) => this.#measureReachability(host),
      onChange: (what) => (what === 'role' ? parts.onRole() : this.#syncAlerts()),
    })
  }

  async start(storeLost: string | undefined): Promise<void> {
    await this.#backUpStandaloneState()
    this.pair.start(storeLost)
  }

  reconfigure(configuration: Configuration): void {
    this.#instanceInfo = this.#instanceInfoOf(configuration)
  }

  /** Reports whether this watchdog instance is responsible for sending reminders about an incident that it raised. */
  reminds(incident: Incident): boolean {
    return roundOf(this.#parts.state()).pair?.role !== 'follower' || !isIncidentOwnedByLeader(incident)
  }

  #instanceInfoOf(configuration: Configuration) {
    return { version: this.#parts.version, url: configuration.http.url, settings: configurationDigests(configuration) }
  }

  /**
   * Backs up the local state when a standalone instance first joins a pair, because the state in etcd may replace it.
   */
  async #backUpStandaloneState(): Promise<void> {
    const { configuration, store, state, log } = this.#parts
    const file = join(configuration.stateDirectory, 'before-pair.sqlite')
    if (this.#loadPosition() !== undefined || metaOf(state()).epoch === 0 || existsSync(file)) return
    const copied = await store.backup(file)
    if (copied.ok) log('info', `The state from before \`pair\` was configured has been backed up to ${file}.`)
    else log('warn', copied.sentence)
  }

  #loadPosition(): ReplicationPosition | undefined {
    const read = this.#parts.store.alerts.transact((rows) => rows.kept('pair')[0]?.[1])
    const kept = read.ok ? read.value : undefined
    if (!isRecord(kept) || typeof kept.count !== 'number' || !isRecord(kept.anchor)) return undefined
    return typeof kept.anchor.pairMs === 'number' && isInstant(kept.anchor.at)
      ? (kept as ReplicationPosition)
      : undefined
  }

  #measureReachability(host: string): ReturnType<PairParts['measure']> {
    const { histories } = this.#parts
    const replies = histories.replies(host, LOSS_WINDOW_ROUNDS).filter((each) => each !== 'unknown')
    const lost = replies.filter((each) => each === 'none').length
    return {
      answerMs: histories.samples(host).at(-1)?.answerMs,
      loss: Math.round((100 * lost) / (replies.length || 1)) / 100,
    }
  }

  #syncAlerts(): void {
    const { alerts, state, clock } = this.#parts
    const open: Incident[] = []
    let beforeId: number | undefined
    do {
      const page = alerts().list({ status: 'firing', limit: INCIDENT_PAGE_SIZE, beforeId })
      open.push(...page.filter(isIncidentOwnedByLeader))
      beforeId = page.length < INCIDENT_PAGE_SIZE ? undefined : page.at(-1)?.id
    } while (beforeId !== undefined)
    const inherited = this.pair.term === undefined ? [] : inheritedAlerts(state(), open)
    const updates = [...inherited, ...endedAlerts(state(), open, clock.now().wallMs)]
    if (updates.length > 0) void alerts().accept(updates)
  }
}
