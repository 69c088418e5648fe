import { createHash } from 'node:crypto'
import type { Silence } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { isInstant } from '../../core/pair/pair-time.ts'
import { type RowsByEtcdKey, rowKey } from '../../core/pair/rows.ts'
import type { At } from '../../core/time.ts'
import type { ExtraReplicatedRows } from '../../engine/pair/parts.ts'
import type { AlertRows, AlertStore } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'

const SILENCE_KEY_PREFIX = rowKey('silences', '')
/**
 * The end times of two silences count as equal if they differ by less than this, because clock conversion is not exact.
 */
const END_TIME_TOLERANCE_MS = 1_000

type SharedSilence = Pick<Silence, 'matchers' | 'by' | 'comment'> & { readonly endsAt: At }

/** Shares the silences in the alert store between instances. `onSilences` is called after they change. */
export function sharedSilenceRows(
  store: Pick<AlertStore, 'transact'>,
  clock: Clock,
  onSilences: () => void,
): ExtraReplicatedRows {
  return {
    owns: (path) => path.startsWith(SILENCE_KEY_PREFIX),
    read() {
      const read = store.transact((rows) => {
        // If two silences are otherwise identical, the one that ends later wins.
        const silences = rows.silences(clock.now().wallMs).toSorted((a, b) => a.endsMs - b.endsMs)
        return new Map(silences.map((silence) => [silenceKeyOf(silence), toSharedSilence(silence)]))
      })
      return read.ok ? read.value : undefined
    },
    replace(wanted) {
      const done = store.transact((rows) => replaceSilences(rows, wanted, clock.now().wallMs))
      if (done.ok && done.value) onSilences()
    },
  }
}

/** Returns a key derived from the content of a silence, because each instance assigns its own IDs. */
function silenceKeyOf({ matchers, by, comment }: Omit<SharedSilence, 'endsAt'>): string {
  return (
    SILENCE_KEY_PREFIX +
    createHash('sha256')
      .update(JSON.stringify([matchers, by, comment]))
      .digest('hex')
      .slice(0, 16)
  )
}

function toSharedSilence({ matchers, by, comment, endsMs }: Silence): SharedSilence {
  return { matchers, by, comment, endsAt: { wallMs: endsMs, bootId: '', monoMs: 0 } }
}

function isSilence(row: unknown): row is SharedSilence {
  if (!isRecord(row) || !Array.isArray(row.matchers) || !isInstant(row.endsAt)) return false
  return [...row.matchers, row.by, row.comment].every((text) => typeof text === 'string')
}

/** Makes the stored silences match `wanted`, and reports whether anything changed. */
function replaceSilences(rows: AlertRows, wanted: RowsByEtcdKey, nowMs: number): boolean {
  const lasting = [...wanted.values()].filter(isSilence).filter(({ endsAt }) => endsAt.wallMs > nowMs)
  const missing = new Map(lasting.map((silence) => [silenceKeyOf(silence), silence]))
  let hasChanged = false
  for (const silence of rows.silences(nowMs).filter(({ endsMs }) => endsMs > nowMs)) {
    const endsMs = missing.get(silenceKeyOf(silence))?.endsAt.wallMs
    missing.delete(silenceKeyOf(silence))
    if (endsMs !== undefined && Math.abs(endsMs - silence.endsMs) < END_TIME_TOLERANCE_MS) continue
    rows.updateSilence({ ...silence, endsMs: Math.round(endsMs ?? nowMs) })
    hasChanged = true
  }
  for (const { matchers, by, comment, endsAt } of missing.values()) {
    rows.insertSilence({ matchers, by, comment, startsMs: nowMs, endsMs: Math.round(endsAt.wallMs) })
  }
  return hasChanged || missing.size > 0
}
