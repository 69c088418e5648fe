import { createHash } from 'node:crypto'
import type { Silence } from '../../core/alert-catalog/types.ts'
import { isAcceptedRisk, isSilencedProblem } from '../../core/alerts/routing/muting.ts'
import { isRecord } from '../../core/json.ts'
import { type RowsByEtcdKey, rowKey } from '../../core/pair/rows.ts'
import { isInstant } from '../../core/pair/shared-clock.ts'
import type { Instant } from '../../core/time.ts'
import type { ReplicatedSilenceStore } from '../../engine/pair/deps.ts'
import type { AlertRows, AlertStore } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'

const SILENCE_KEY_PREFIX = rowKey('silences', '')
/**
 * The end times of two silences are treated as equal if they differ by less than this, because converting a time
 * between clocks is not exact.
 */
const END_TIME_TOLERANCE_MS = 1_000

/** A silence without its ID and its times, which differ between the instances. */
type Content = Omit<Silence, 'id' | 'startsMs' | 'endsMs'>

type SharedSilence = Content & { readonly endsAt: Instant }

/**
 * Replicates the silences in the alert store between instances. `onSilencesChanged` is called whenever replication
 * changes the local silences.
 */
export function createSilenceReplicator(
  store: Pick<AlertStore, 'transact'>,
  clock: Clock,
  onSilencesChanged: () => void,
): ReplicatedSilenceStore {
  return {
    ownsPath: (path) => path.startsWith(SILENCE_KEY_PREFIX),
    read() {
      const result = store.transact((rows) => {
        // If two silences are otherwise identical, the one that ends later wins.
        const silences = rows.silences(clock.now().wallMs).toSorted((a, b) => a.endsMs - b.endsMs)
        return new Map(silences.map((silence) => [computeSilenceKey(silence), toSharedSilence(silence)]))
      })
      return result.ok ? result.value : undefined
    },
    replace(desiredRows) {
      const result = store.transact((rows) => replaceSilences(rows, desiredRows, clock.now().wallMs))
      if (result.ok && result.value) onSilencesChanged()
    },
  }
}

/** Returns a key derived from the content of a silence, because each instance assigns its own IDs. */
function computeSilenceKey({ matchers, by, comment, isIgnoreRule, risk, problem }: Content): string {
  return (
    SILENCE_KEY_PREFIX +
    createHash('sha256')
      .update(JSON.stringify([matchers, by, comment, isIgnoreRule, risk, ...(problem === undefined ? [] : [problem])]))
      .digest('hex')
      .slice(0, 16)
  )
}

function toContent({ matchers, by, comment, isIgnoreRule, risk, problem }: Content): Content {
  return { matchers, by, comment, isIgnoreRule, risk, problem }
}

function toSharedSilence(silence: Silence): SharedSilence {
  return { ...toContent(silence), endsAt: { wallMs: silence.endsMs, bootId: '', monoMs: 0 } }
}

function isSharedSilence(row: unknown): row is SharedSilence {
  if (!isRecord(row) || !Array.isArray(row.matchers) || !isInstant(row.endsAt)) return false
  if (row.risk !== undefined && !isAcceptedRisk(row.risk)) return false
  if (row.problem !== undefined && !isSilencedProblem(row.problem)) return false
  return [...row.matchers, row.by, row.comment].every((text) => typeof text === 'string')
}

/** Makes the stored silences match `desiredRows`, and reports whether anything changed. */
function replaceSilences(rows: AlertRows, desiredRows: RowsByEtcdKey, nowMs: number): boolean {
  const activeSilences = [...desiredRows.values()].filter(isSharedSilence).filter(({ endsAt }) => endsAt.wallMs > nowMs)
  const missing = new Map(activeSilences.map((silence) => [computeSilenceKey(silence), silence]))
  let hasChanged = false
  for (const silence of rows.silences(nowMs).filter(({ endsMs }) => endsMs > nowMs)) {
    const endsMs = missing.get(computeSilenceKey(silence))?.endsAt.wallMs
    missing.delete(computeSilenceKey(silence))
    if (endsMs !== undefined && Math.abs(endsMs - silence.endsMs) < END_TIME_TOLERANCE_MS) continue
    rows.updateSilence({ ...silence, endsMs: Math.round(endsMs ?? nowMs) })
    hasChanged = true
  }
  for (const silence of missing.values())
    rows.insertSilence({ ...toContent(silence), startsMs: nowMs, endsMs: Math.round(silence.endsAt.wallMs) })
  return hasChanged || missing.size > 0
}
