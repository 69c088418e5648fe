import { getMeta } from '../../core/state/initial.ts'
import type { Input, ServiceChange, State } from '../../core/state/types.ts'
import { DAY_MS, elapsedMs, type Instant } from '../../core/time.ts'
import { guestDurationKey } from '../../core/ups/timing/measured-durations.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { JournalTailStore } from '../../ports/journal-tails.ts'

type ForgetClustersDeps = {
  readonly store: Pick<AlertStore, 'transact'>
  readonly journalTails: JournalTailStore
  readonly state: State
  readonly now: Instant
  readonly dispatch: (input: Input) => void
}

/**
 * Removes what is stored about every cluster that is not in `configured`, so that a later cluster with its name does not
 * inherit it. A failed write is repeated at the next start or reload.
 */
export function forgetOtherClusters(configured: readonly string[], deps: ForgetClustersDeps): void {
  const isConfigured = (key: string) => configured.some((cluster) => key.startsWith(`${cluster}/`))
  deps.store.transact((rows) => {
    for (const [key] of rows.listRecords('reading')) if (!isConfigured(key)) rows.deleteRecord('reading', key)
  })
  deps.journalTails.forget({ node: ({ cluster }) => !configured.includes(cluster) })
  const changes = [...listGuestChanges(configured, deps), ...listMetaChanges(configured, deps.state)]
  if (changes.length > 0) deps.dispatch({ kind: 'service-changes', changes })
}

function listGuestChanges(configured: readonly string[], { state, now }: ForgetClustersDeps): ServiceChange[] {
  const durationKeys = Object.keys(state.learnedTimes).filter(
    (key) => key.startsWith('guest:') && !configured.some((cluster) => key.startsWith(guestDurationKey(cluster, ''))),
  )
  // The resets of the last day stay, because they count towards the daily limit if the cluster is configured again.
  const records = Object.entries(state.guestRecords).filter(
    ([key, { resets }]) =>
      !configured.some((cluster) => key.startsWith(`${cluster}/`)) &&
      resets.every((at) => elapsedMs(at, now) >= DAY_MS),
  )
  const repairs = Object.entries(state.guestRepairs).filter(([, { cluster }]) => !configured.includes(cluster))
  const applicationKeys = Object.keys(state.guestApplications).filter(
    (key) => !configured.includes(key.split('/')[0] ?? ''),
  )
  return [
    ...applicationKeys.map((key) => ({ collection: 'guestApplications', key, value: undefined }) as const),
    ...repairs.map(([key]) => ({ collection: 'guestRepairs', key, value: undefined }) as const),
    ...durationKeys.map((key) => ({ collection: 'learnedTimes', key, value: undefined }) as const),
    ...records.map(([key]) => ({ collection: 'guestRecords', key, value: undefined }) as const),
  ]
}

function listMetaChanges(configured: readonly string[], state: State): ServiceChange[] {
  const meta = getMeta(state)
  if (Object.keys({ ...meta.clusterSizes, ...meta.firstScans }).every((cluster) => configured.includes(cluster)))
    return []
  const pickConfigured = <T>(values: Readonly<Record<string, T>> = {}) =>
    Object.fromEntries(Object.entries(values).filter(([cluster]) => configured.includes(cluster)))
  const clusterSizes = pickConfigured(meta.clusterSizes)
  const clusterNodes = pickConfigured(meta.clusterNodes)
  const firstScans = meta.firstScans && pickConfigured(meta.firstScans)
  return [{ collection: 'meta', key: 'meta', value: { ...meta, clusterSizes, clusterNodes, firstScans } }]
}
