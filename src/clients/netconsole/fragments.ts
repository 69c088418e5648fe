import { type Datagram, formatKernelMessage, type NetconsoleHeader } from './datagram.ts'

type ExtendedDatagram = Extract<Datagram, { kind: 'extended' }>
type PartialMessage = {
  readonly header: NetconsoleHeader
  readonly body: Buffer
  readonly firstReceivedAtMs: number
  receivedRanges: [number, number][]
}

const MAX_MESSAGE_BYTES = 65_536
const MAX_PARTIAL_MESSAGES = 8
/**
 * How long to wait for the remaining fragments of a message. The kernel sends all fragments at once, so a fragment that
 * has not arrived by then is considered lost.
 */
const REASSEMBLY_TIMEOUT_MS = 1_000
const GAP_MARKER = ' [...] '

/** Reassembles one host's fragmented messages. If a fragment is lost, the rest of the message is still returned. */
export class FragmentAssembler {
  /** The incomplete messages by sequence number, oldest first. */
  readonly #partialMessages = new Map<string, PartialMessage>()

  get pendingCount(): number {
    return this.#partialMessages.size
  }

  /**
   * Adds a datagram and returns the text of any message that is now complete. Also returns incomplete messages that had
   * to be evicted, for example because the buffer is full.
   */
  addDatagram({ header, body, fragment }: ExtendedDatagram, nowMs: number): readonly string[] {
    if (fragment === undefined) return [formatKernelMessage(header, body)]
    const { offset, total } = fragment
    if (total > MAX_MESSAGE_BYTES || offset + body.length > total) return [formatKernelMessage(header, body)]
    const evicted = this.#evictIfFull(header.sequence)
    const assembly = this.#partialMessages.get(header.sequence) ?? {
      header,
      body: Buffer.alloc(total),
      firstReceivedAtMs: nowMs,
      receivedRanges: [],
    }
    this.#partialMessages.set(header.sequence, assembly)
    // If the total size differs, this is a new message: the kernel has restarted and reused the sequence number.
    if (assembly.body.length !== total)
      return [...evicted, ...this.#finishMessage(header.sequence), formatKernelMessage(header, body)]
    body.copy(assembly.body, offset)
    assembly.receivedRanges.push([offset, offset + body.length])
    return isComplete(assembly) ? [...evicted, ...this.#finishMessage(header.sequence)] : evicted
  }

  /**
   * Removes and returns the incomplete messages that have timed out, or all incomplete messages if `nowMs` is 'all'.
   */
  flush(nowMs: number | 'all'): readonly string[] {
    const expired = [...this.#partialMessages].filter(
      ([, { firstReceivedAtMs }]) => nowMs === 'all' || nowMs - firstReceivedAtMs >= REASSEMBLY_TIMEOUT_MS,
    )
    return expired.flatMap(([sequence]) => this.#finishMessage(sequence))
  }

  #evictIfFull(sequence: string): readonly string[] {
    if (this.#partialMessages.has(sequence) || this.#partialMessages.size < MAX_PARTIAL_MESSAGES) return []
    const [oldest = ''] = this.#partialMessages.keys()
    return this.#finishMessage(oldest)
  }

  #finishMessage(sequence: string): readonly string[] {
    const assembly = this.#partialMessages.get(sequence)
    if (assembly === undefined) return []
    this.#partialMessages.delete(sequence)
    return [formatKernelMessage(assembly.header, joinFragments(assembly))]
  }
}

function mergeRanges(ranges: readonly [number, number][]): readonly [number, number][] {
  const merged: [number, number][] = []
  for (const [from, to] of ranges.toSorted(([a], [b]) => a - b)) {
    const previous = merged.at(-1)
    if (previous !== undefined && from <= previous[1]) previous[1] = Math.max(previous[1], to)
    else merged.push([from, to])
  }
  return merged
}

function isComplete({ receivedRanges, body }: PartialMessage): boolean {
  const [first, ...others] = mergeRanges(receivedRanges)
  return others.length === 0 && first !== undefined && first[0] === 0 && first[1] === body.length
}

/** Joins the received fragments and marks each gap. */
function joinFragments({ receivedRanges, body }: PartialMessage): Buffer {
  const ranges = mergeRanges(receivedRanges)
  const pieces = ranges.flatMap(([from, to], index) => {
    const hasGap = index === 0 ? from > 0 : true
    return hasGap ? [Buffer.from(GAP_MARKER), body.subarray(from, to)] : [body.subarray(from, to)]
  })
  const isTruncated = (ranges.at(-1)?.[1] ?? 0) < body.length
  return Buffer.concat(isTruncated ? [...pieces, Buffer.from(GAP_MARKER)] : pieces)
}
