import type { Delivery, InboxItem, Incident } from '../../core/alert-catalog/types.ts'
import type {
  AlertRows,
  AlertStore,
  ChannelQueue,
  DeliveryQuery,
  IncidentQuery,
  OldestPendingTimes,
  TransactionResult,
} from '../../ports/alert-store.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import { MemoryAlertRows } from './alert-rows.ts'

const DISK_FULL = { ok: false, code: 'full', sentence: 'The disk is full.' } as const

/** An in-memory alert store. Like a database file, it keeps its contents when the alert pipeline is restarted. */
export class MemoryAlertStore implements AlertStore {
  readonly rows = new MemoryAlertRows()
  /** While this is true, every write fails. */
  isFull = false
  commits = 0
  #inTransaction = false

  async accept(incoming: readonly InboxItem[], receivedAtMs: number): Promise<CommitOutcome> {
    await Promise.resolve()
    if (incoming.length === 0) return { ok: true }
    const result = this.transact(() => void this.rows.inboxRows.insert({ receivedAtMs, incoming }))
    return result.ok ? { ok: true } : result
  }

  transact<T>(work: (rows: AlertRows) => T): TransactionResult<T> {
    if (this.#inTransaction) throw new TypeError('a transaction within a transaction')
    this.#inTransaction = true
    try {
      const value = work(this.rows)
      if (this.isFull) {
        this.rows.log.rollBack()
        return DISK_FULL
      }
      this.rows.log.clear()
      this.commits += 1
      return { ok: true, value }
    } catch (error) {
      this.rows.log.rollBack()
      throw error
    } finally {
      this.#inTransaction = false
    }
  }

  listIncidents({ status, limit, beforeId = Number.MAX_SAFE_INTEGER }: IncidentQuery): readonly Incident[] {
    return [...this.rows.incidentRows.all()]
      .filter((row) => row.id < beforeId && (status === undefined || row.status === status))
      .reverse()
      .slice(0, limit)
  }

  listDeliveries(query: DeliveryQuery): readonly Delivery[] {
    const { states, channel, incident, limit, beforeId = Number.MAX_SAFE_INTEGER } = query
    const relatedIds = new Set<number>()
    for (const event of this.rows.delivered.all()) if (event.incident === incident) relatedIds.add(event.parentId)
    return [...this.rows.deliveryRows.all()]
      .filter(
        (row) =>
          row.id < beforeId &&
          (states === undefined || states.includes(row.state)) &&
          (channel === undefined || row.channel === channel) &&
          (incident === undefined || relatedIds.has(row.id)),
      )
      .reverse()
      .slice(0, limit)
  }

  queues(): readonly ChannelQueue[] {
    const queues = new Map<string, { channel: string; queued: number; dead: number; oldestMs?: number }>()
    for (const { channel, state, createdMs } of this.rows.deliveryRows.all()) {
      const queue = queues.get(channel) ?? { channel, queued: 0, dead: 0 }
      queues.set(channel, queue)
      if (state === 'dead') queue.dead += 1
      if (state !== 'queued' && state !== 'sending') continue
      queue.queued += 1
      queue.oldestMs = Math.min(queue.oldestMs ?? createdMs, createdMs)
    }
    return [...queues.values()]
  }

  inboxSize(): number {
    return [...this.rows.inboxRows.all()].length
  }

  oldestPendingTimes(): OldestPendingTimes {
    const deliveries = [...this.rows.deliveryRows.all()]
    const deliveredIds = new Set(
      deliveries
        .filter(({ state }) => state === 'delivered' || state === 'merged')
        .map(({ notification }) => notification),
    )
    const criticalDelivery = deliveries.find(
      ({ state, severity, notification }) =>
        (state === 'queued' || state === 'sending') &&
        (severity === 'critical' || severity === 'emergency') &&
        !deliveredIds.has(notification),
    )
    const [first] = this.rows.inboxRows.all()
    return {
      criticalMs: criticalDelivery?.createdMs,
      inboxMs: first?.receivedAtMs,
    }
  }
}
