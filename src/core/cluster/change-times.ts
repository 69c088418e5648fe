import type { QDevice } from '../state/features/update-observation.ts'
import { elapsedMs, type Instant } from '../time.ts'
import type { ClusterStatus, HaStatus, Section, TimedReading } from './types.ts'

/**
 * Functions that extract the values to compare between nodes, such as quorum and membership. There is at most one
 * function per section (kind of polled data).
 */
const FACT_EXTRACTORS: Readonly<Partial<Record<Section, (value: never) => Readonly<Record<string, unknown>>>>> = {
  status: ({ quorate, configVersion, members }: ClusterStatus) => ({
    quorum: quorate,
    configuration: configVersion,
    ...Object.fromEntries(members.map(({ name, online }) => [memberFactKey(name), online])),
  }),
  qdevice: ({ state }: QDevice) => ({ qdevice: state === 'none' }),
  ha: ({ lrms, maintenanceWanted }: HaStatus) =>
    Object.fromEntries(lrms.map(({ node }) => [maintenanceFactKey(node), maintenanceWanted?.includes(node) === true])),
}

export function maintenanceFactKey(node: string): string {
  return `maintenance ${node}`
}

/** The key in a reading's `since` map that holds the time at which the data was first read. */
export const FIRST_READ_KEY = 'watched'

export function memberFactKey(node: string): string {
  return `member ${node}`
}

/**
 * Returns `reading` with change times added in its `since` map. Each value from `FACT_EXTRACTORS` is compared with the
 * previous reading, `before`. If the value differs, its change time is set to the time of `reading`.
 */
export function withChangeTimes<T>(
  section: Section,
  before: TimedReading<T> | undefined,
  reading: TimedReading<T>,
): TimedReading<T> {
  const extractFacts = FACT_EXTRACTORS[section] as ((value: T) => Readonly<Record<string, unknown>>) | undefined
  if (extractFacts === undefined) return reading
  if (before === undefined) return { ...reading, since: { [FIRST_READ_KEY]: reading.at } }
  const previousFacts = extractFacts(before.value)
  const since = Object.entries(extractFacts(reading.value)).flatMap(([factKey, factValue]): [string, Instant][] => {
    const at = previousFacts[factKey] === factValue ? before.since?.[factKey] : reading.at
    return at === undefined ? [] : [[factKey, at]]
  })
  return {
    ...reading,
    since: { [FIRST_READ_KEY]: before.since?.[FIRST_READ_KEY] ?? before.at, ...Object.fromEntries(since) },
  }
}

/** After one node reports a change, the other nodes may take this long to report it too. */
const MAX_REPORTING_LAG_MS = 5_000

type ReadingTimes = Pick<TimedReading<unknown>, 'at' | 'since'>

/**
 * Reports whether two nodes' readings of `factKey` can be compared. Nodes are polled at different times, so their
 * readings may differ just because the value changed between the polls. The result is true if each node's last change
 * was at least `MAX_REPORTING_LAG_MS` before the earlier poll.
 */
export function areReadingsConcurrent(a: ReadingTimes, b: ReadingTimes, factKey: string): boolean {
  const earlierReadAt = elapsedMs(a.at, b.at) < 0 ? b.at : a.at
  return [a, b].every(({ since }) => {
    const changedAt = since?.[factKey]
    return changedAt === undefined || elapsedMs(changedAt, earlierReadAt) >= MAX_REPORTING_LAG_MS
  })
}
