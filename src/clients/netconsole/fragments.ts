import { type Datagram, formatKernelMessage, type Header } from './datagram.ts'

type ExtendedDatagram = Extract<Datagram, { kind: 'extended' }>
type PartialMessage = {
  readonly header: Header
  readonly body: Buffer
  readonly begunMs: number
  parts: [number, number][]
}

const MAX_MESSAGE_BYTES = 65_536
const MAX_PARTIAL_MESSAGES = 8
/** The kernel sends all fragments at once, so a fragment that is still missing after this time was lost. */
const REASSEMBLY_TIMEOUT_MS = 1_000
const GAP_MARKER = ' [...] '

/** Reassembles one host's fragmented messages. If a fragment is lost, the rest of the message is still returned. */
export class FragmentAssembler {
  /** The incomplete messages by sequence number, oldest first. */
  readonly #partialMessages = new Map<string, PartialMessage>()

  get waiting(): number {
    return this.#partialMessages.size
  }

  /** Adds a datagram and returns the text of every message that is now complete or has been abandoned. */
  take({ header, body, fragment }: ExtendedDatagram, nowMs: number): readonly string[] {
    if (fragment === undefined) return [formatKernelMessage(header, body)]
    const { offset, total } = fragment
    if (total > MAX_MESSAGE_BYTES || offset + body.length > total) return [formatKernelMessage(header, body)]
    const given = this.#evictIfFull(header.sequence)
    const assembly = this.#partialMessages.get(header.sequence) ?? {
      header,
      body: Buffer.alloc(total),
      begunMs: nowMs,
      parts: [],
    }
    this.#partialMessages.set(header.sequence, assembly)
    // A different message with the same sequence number means that the kernel has restarted.
    if (assembly.body.length !== total)
      return [...given, ...this.#finishMessage(header.sequence), formatKernelMessage(header, body)]
    body.copy(assembly.body, offset)
    assembly.parts.push([offset, offset + body.length])
    return isComplete(assembly) ? [...given, ...this.#finishMessage(header.sequence)] : given
  }

  /** Removes and returns the incomplete messages that have timed out, or all of them. */
  flush(nowMs: number | 'all'): readonly string[] {
    const due = [...this.#partialMessages].filter(
      ([, { begunMs }]) => nowMs === 'all' || nowMs - begunMs >= REASSEMBLY_TIMEOUT_MS,
    )
    return due.flatMap(([sequence]) => this.#finishMessage(sequence))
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

function mergeRanges(parts: readonly [number, number][]): readonly [number, number][] {
  const whole: [number, number][] = []
  for (const [from, to] of parts.toSorted(([a], [b]) => a - b)) {
    const before = whole.at(-1)
    if (before !== undefined && from <= before[1]) before[1] = Math.max(before[1], to)
    else whole.push([from, to])
  }
  return whole
}

function isComplete({ parts, body }: PartialMessage): boolean {
  const [first, ...others] = mergeRanges(parts)
  return others.length === 0 && first !== undefined && first[0] === 0 && first[1] === body.length
}

/** Joins the received fragments and marks each gap. */
function joinFragments({ parts, body }: PartialMessage): Buffer {
  const there = mergeRanges(parts)
  const pieces = there.flatMap(([from, to], index) => {
    const gap = index === 0 ? from > 0 : true
    return gap ? [Buffer.from(GAP_MARKER), body.subarray(from, to)] : [body.subarray(from, to)]
  })
  const cut = (there.at(-1)?.[1] ?? 0) < body.length
  return Buffer.concat(cut ? [...pieces, Buffer.from(GAP_MARKER)] : pieces)
}
