import type { QDevice } from '../state/features/update-observation.ts'
import { type At, elapsedMs } from '../time.ts'
import type { ClusterStatus, HaStatus, Read, Section } from './types.ts'

/** What a section says that other nodes may contradict, by what it is about. */
const POINTS: Readonly<Partial<Record<Section, (value: never) => Readonly<Record<string, unknown>>>>> = {
  status: ({ quorate, configVersion, members }: ClusterStatus) => ({
    quorum: quorate,
    configuration: configVersion,
    ...Object.fromEntries(members.map(({ name, online }) => [memberPoint(name), online])),
  }),
  qdevice: ({ state }: QDevice) => ({ qdevice: state === 'none' }),
  ha: ({ lrms, maintenanceWanted }: HaStatus) =>
    Object.fromEntries(lrms.map(({ node }) => [maintenancePoint(node), maintenanceWanted?.includes(node) === true])),
}

export function maintenancePoint(node: string): string {
  return `maintenance ${node}`
}

/** Since when it was read at all. */
export const WATCHED = 'watched'

export function memberPoint(node: string): string {
  return `member ${node}`
}

/** The reading after `before`, with since when it has said the same of each point. Nothing is known of before the first. */
export function readAgain<T>(section: Section, before: Read<T> | undefined, read: Read<T>): Read<T> {
  const pointsOf = POINTS[section] as ((value: T) => Readonly<Record<string, unknown>>) | undefined
  if (pointsOf === undefined) return read
  if (before === undefined) return { ...read, since: { [WATCHED]: read.at } }
  const was = pointsOf(before.value)
  const since = Object.entries(pointsOf(read.value)).flatMap(([point, says]): [string, At][] => {
    const at = was[point] === says ? before.since?.[point] : read.at
    return at === undefined ? [] : [[point, at]]
  })
  return { ...read, since: { [WATCHED]: before.since?.[WATCHED] ?? before.at, ...Object.fromEntries(since) } }
}

/** So far apart nodes may notice the same change, and report it. */
const SETTLE_MS = 5_000

type Dated = Pick<Read<unknown>, 'at' | 'since'>

/**
 * Whether two nodes that differ on a point have done so at one time. Each is asked in its own turn: after a change the
 * one that was asked before it still says what was so then, and that contradicts nobody.
 */
export function saidAtOnce(a: Dated, b: Dated, point: string): boolean {
  const until = elapsedMs(a.at, b.at) < 0 ? b.at : a.at
  return [a, b].every(({ since }) => {
    const from = since?.[point]
    return from === undefined || elapsedMs(from, until) >= SETTLE_MS
  })
}
