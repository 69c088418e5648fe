import type { Arrival } from '../../../problems/audience.ts'

/** The arrivals at the same position on a channel. One is missing if the other play has sent more. */
type Pair = { readonly before: Arrival | undefined; readonly now: Arrival | undefined }

/** The time is in minutes and seconds, as in a diary. */
function formatTime(ms: number): string {
  const seconds = (ms % 60_000) / 1000
  return `${Math.floor(ms / 60_000)}:${seconds.toFixed(3).padStart(6, '0')}`
}

/** Describes everything that is compared, so two arrivals are the same if their descriptions are. */
function describe(arrival: Arrival | undefined): string {
  if (arrival === undefined) return 'nothing'
  const { channel, how, post, atMs, message, text } = arrival
  const what = how === 'post' ? `post ${post}` : `${how} of post ${post}`
  const sound = message.isSilent === true ? 'silent' : 'not silent'
  return `${what} on ${channel} at ${formatTime(atMs)}, ${message.severity}, ${sound}: ${JSON.stringify(text)}`
}

/** The channels are delivered independently, so only the order within each of them is compared. */
function pairByChannel(before: readonly Arrival[], now: readonly Arrival[]): Pair[] {
  const channels = new Set([...before, ...now].map(({ channel }) => channel))
  return [...channels].flatMap((channel) => {
    const earlier = before.filter((arrival) => arrival.channel === channel)
    const later = now.filter((arrival) => arrival.channel === channel)
    const length = Math.max(earlier.length, later.length)
    return Array.from({ length }, (_, index) => ({ before: earlier[index], now: later[index] }))
  })
}

const findStartMs = ({ before, now }: Pair) =>
  Math.min(before?.atMs ?? Number.POSITIVE_INFINITY, now?.atMs ?? Number.POSITIVE_INFINITY)

/** Describes the first post or edit that differs in time, text, severity or silence. Returns no lines if none does. */
export function describeFirstChange(before: readonly Arrival[], now: readonly Arrival[]): string[] {
  const changes = pairByChannel(before, now).filter((pair) => describe(pair.before) !== describe(pair.now))
  const [first] = changes.toSorted((a, b) => findStartMs(a) - findStartMs(b))
  if (first === undefined) return []
  return ['the first message that differs:', `  before: ${describe(first.before)}`, `  now:    ${describe(first.now)}`]
}
