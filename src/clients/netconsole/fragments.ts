import { type Datagram, type Header, textOf } from './datagram.ts'

type Extended = Extract<Datagram, { kind: 'extended' }>
type Assembly = { readonly header: Header; readonly body: Buffer; readonly begunMs: number; parts: [number, number][] }

const MAX_MESSAGE = 65_536
const MAX_ASSEMBLIES = 8
/** The kernel sends all fragments at once, so a fragment that is still missing after this time was lost. */
const REASSEMBLY_TIMEOUT_MS = 1_000
const GAP = ' [...] '

/** Reassembles one host's fragmented messages. If a fragment is lost, the rest of the message is still returned. */
export class FragmentAssembler {
  /** The incomplete messages by sequence number, oldest first. */
  readonly #assemblies = new Map<string, Assembly>()

  get waiting(): number {
    return this.#assemblies.size
  }

  /** Adds a datagram and returns the text of every message that is now complete or has been abandoned. */
  take({ header, body, fragment }: Extended, nowMs: number): readonly string[] {
    if (fragment === undefined) return [textOf(header, body)]
    const { offset, total } = fragment
    if (total > MAX_MESSAGE || offset + body.length > total) return [textOf(header, body)]
    const given = this.#evictIfFull(header.sequence)
    const assembly = this.#assemblies.get(header.sequence) ?? {
      header,
      body: Buffer.alloc(total),
      begunMs: nowMs,
      parts: [],
    }
    this.#assemblies.set(header.sequence, assembly)
    // A different message with the same sequence number means that the kernel has restarted.
    if (assembly.body.length !== total) return [...given, ...this.#end(header.sequence), textOf(header, body)]
    body.copy(assembly.body, offset)
    assembly.parts.push([offset, offset + body.length])
    return isComplete(assembly) ? [...given, ...this.#end(header.sequence)] : given
  }

  /** Removes and returns the incomplete messages that have timed out, or all of them. */
  flush(nowMs: number | 'all'): readonly string[] {
    const due = [...this.#assemblies].filter(
      ([, { begunMs }]) => nowMs === 'all' || nowMs - begunMs >= REASSEMBLY_TIMEOUT_MS,
    )
    return due.flatMap(([sequence]) => this.#end(sequence))
  }

  #evictIfFull(sequence: string): readonly string[] {
    if (this.#assemblies.has(sequence) || this.#assemblies.size < MAX_ASSEMBLIES) return []
    const [oldest = ''] = this.#assemblies.keys()
    return this.#end(oldest)
  }

  #end(sequence: string): readonly string[] {
    const assembly = this.#assemblies.get(sequence)
    if (assembly === undefined) return []
    this.#assemblies.delete(sequence)
    return [textOf(assembly.header, joinFragments(assembly))]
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

function isComplete({ parts, body }: Assembly): boolean {
  const [first, ...others] = mergeRanges(parts)
  return others.length === 0 && first !== undefined && first[0] === 0 && first[1] === body.length
}

/** Joins the received fragments and marks each gap. */
function joinFragments({ parts, body }: Assembly): Buffer {
  const there = mergeRanges(parts)
  const pieces = there.flatMap(([from, to], index) => {
    const gap = index === 0 ? from > 0 : true
    return gap ? [Buffer.from(GAP), body.subarray(from, to)] : [body.subarray(from, to)]
  })
  const cut = (there.at(-1)?.[1] ?? 0) < body.length
  return Buffer.concat(cut ? [...pieces, Buffer.from(GAP)] : pieces)
}
