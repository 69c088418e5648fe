import type { QDevice } from '../state/features/update-observation.ts'
import { elapsedMs, type Instant } from '../time.ts'
import type { ClusterStatus, HaStatus, Section, TimedReading } from './types.ts'

/**
 * Maps a section (a kind of polled data) to a function that extracts key values, such as quorum and membership. These
 * values are later compared between nodes.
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
 * Records when each value from `FACT_EXTRACTORS` last changed, and returns `reading` with these times in `since`. A
 * value that differs from the previous poll result (`before`) gets the current poll's timestamp.
 */
export function withChangeTimes<T>(
  section: Section,
  before: TimedReading<T> | undefined,
  reading: TimedReading<T>,
): TimedReading<T> {
  const extractFacts = FACT_EXTRACTORS[section] as ((value: T) => Readonly<Record<string, unknown>>) | undefined
  if (extractFacts === undefined) return reading
  if (before === undefined) return { ...reading, since: { [FIRST_READ_KEY]: reading.at } }
  if (before.value === reading.value && before.since !== undefined) return { ...reading, since: before.since }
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
 * Reports whether the values that two nodes reported for `factKey` can be compared. Nodes are polled at different
 * times, so the values may differ just because something changed between the polls. Returns true if both values last
 * changed at least `MAX_REPORTING_LAG_MS` before the earlier poll.
 */
export function areReadingsConcurrent(a: ReadingTimes, b: ReadingTimes, factKey: string): boolean {
  const earlierReadAt = elapsedMs(a.at, b.at) < 0 ? b.at : a.at
  return [a, b].every(({ since }) => {
    const changedAt = since?.[factKey]
    return changedAt === undefined || elapsedMs(changedAt, earlierReadAt) >= MAX_REPORTING_LAG_MS
  })
}
