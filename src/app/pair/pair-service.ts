import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { EtcdStore } from '../../clients/etcd/etcd-store.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { endedAlerts, inheritedAlerts, isLeadersIncident } from '../../core/pair/incidents.ts'
import { isInstant } from '../../core/pair/pair-time.ts'
import { metaOf, roundOf } from '../../core/state/initial.ts'
import type { AlertPath } from '../../engine/alerting/alert-path.ts'
import { Pair } from '../../engine/pair/pair.ts'
import type { PairParts, Position } from '../../engine/pair/parts.ts'
import type { Histories } from '../../ports/daemon.ts'
import { rowValidationError } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { digestsOf } from './digest.ts'
import { sideRowsOf } from './side-rows.ts'

export type PairServiceParts = Pick<PairParts, 'clock' | 'breadcrumbs' | 'queues' | 'state' | 'feed'> & {
  readonly version: string
  readonly store: Store
  readonly configuration: Configuration
  readonly histories: Histories
  readonly alerts: () => AlertPath
  readonly onRole: () => void
  readonly log: (level: 'info' | 'warn', sentence: string) => void
}

/** The number of probe rounds over which packet loss is measured. */
const LOSS_ROUNDS = 20
const INCIDENT_PAGE = 500

/** Connects leader election to etcd, the local store and alert delivery when several instances run. */
export class PairService {
  readonly pair: Pair
  readonly #parts: PairServiceParts
  #about: ReturnType<PairParts['about']>

  constructor(settings: NonNullable<Configuration['pair']>, parts: PairServiceParts) {
    const { clock, store } = parts
    this.#parts = parts
    this.#about = this.#aboutOf(parts.configuration)
    this.pair = new Pair({
      ...parts,
      // etcd measures a lease in real time, regardless of the speed of the clock.
      settings: { ...settings, name: settings.name ?? hostname(), leaseMs: settings.leaseMs * clock.pace },
      store: new EtcdStore(settings),
      troubleWith: rowValidationError,
      sideRows: sideRowsOf(store.alerts, clock, () => parts.alerts().silencesChanged()),
      position: {
        load: () => this.#position(),
        save: (position) => store.alerts.transact((rows) => rows.keep('pair', 'position', position)),
      },
      about: () => this.#about,
      measure: (host) => this.#measure(host),
      onChange: (what) => (what === 'role' ? parts.onRole() : this.#syncAlerts()),
    })
  }

  async start(storeLost: string | undefined): Promise<void> {
    await this.#backUpStandaloneState()
    this.pair.start(storeLost)
  }

  reconfigure(configuration: Configuration): void {
    this.#about = this.#aboutOf(configuration)
  }

  /** Reports whether this instance sends reminders for an incident that it raised. */
  reminds(incident: Incident): boolean {
    return roundOf(this.#parts.state()).pair?.role !== 'follower' || !isLeadersIncident(incident)
  }

  #aboutOf(configuration: Configuration) {
    return { version: this.#parts.version, url: configuration.http.url, settings: digestsOf(configuration) }
  }

  /**
   * Backs up the local state when a standalone instance first joins a pair, because the state in etcd may replace it.
   */
  async #backUpStandaloneState(): Promise<void> {
    const { configuration, store, state, log } = this.#parts
    const file = join(configuration.stateDirectory, 'before-pair.sqlite')
    if (this.#position() !== undefined || metaOf(state()).epoch === 0 || existsSync(file)) return
    const copied = await store.backup(file)
    if (copied.ok) log('info', `The state from before \`pair\` was configured has been backed up to ${file}.`)
    else log('warn', copied.sentence)
  }

  #position(): Position | undefined {
    const read = this.#parts.store.alerts.transact((rows) => rows.kept('pair')[0]?.[1])
    const kept = read.ok ? read.value : undefined
    if (!isRecord(kept) || typeof kept.count !== 'number' || !isRecord(kept.anchor)) return undefined
    return typeof kept.anchor.pairMs === 'number' && isInstant(kept.anchor.at) ? (kept as Position) : undefined
  }

  #measure(host: string): ReturnType<PairParts['measure']> {
    const { histories } = this.#parts
    const replies = histories.replies(host, LOSS_ROUNDS).filter((each) => each !== 'unknown')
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
      const page = alerts().list({ status: 'firing', limit: INCIDENT_PAGE, beforeId })
      open.push(...page.filter(isLeadersIncident))
      beforeId = page.length < INCIDENT_PAGE ? undefined : page.at(-1)?.id
    } while (beforeId !== undefined)
    const inherited = this.pair.term === undefined ? [] : inheritedAlerts(state(), open)
    const updates = [...inherited, ...endedAlerts(state(), open, clock.now().wallMs)]
    if (updates.length > 0) void alerts().accept(updates)
  }
}
