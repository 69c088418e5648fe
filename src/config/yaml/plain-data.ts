import { type Document, isAlias, isMap, isScalar, isSeq, type Node, type Pair, type Scalar } from 'yaml'
import type { Path } from '../path.ts'

const MAX_DEPTH = 32
/**
 * The maximum number of values in a file. For comparison, a file with 20,000 hosts with two power supplies each has
 * 420,000 values.
 */
export const MAX_VALUES = 1_000_000

export const TOO_DEEP_MESSAGE = `lists and maps are nested more than ${MAX_DEPTH} levels deep`
/** Keep the number in this message in sync with `MAX_VALUES`. Formatting it at run time would slow startup by 20 ms. */
export const TOO_MANY_VALUES_MESSAGE =
  'the file has more than 1,000,000 keys and values after expanding aliases (*name)'

type ConversionError = { readonly offset: number; readonly path: Path; readonly message: string }

export type PlainData = {
  readonly data: unknown
  readonly errors: readonly ConversionError[]
  /** Returns the offset of the key or value at `path`, or of its nearest existing ancestor. */
  offset(path: Path, at: 'key' | 'value'): number | undefined
}

/**
 * Converts a YAML scalar to a value. A custom converter is needed to read files such as alertmanager.yml, because other
 * programs parse some unquoted strings and numbers differently.
 */
export type ScalarConverter = (scalar: Scalar) => unknown

type NodeOffsets = { readonly key?: number; readonly value: number }

/** Encodes a path as a unique string, for use as a map key. List indexes start with `#` and property names with `.`. */
const pathKey = (path: Path) => path.map((step) => (typeof step === 'number' ? `#${step}` : `.${step}`)).join('\u0000')

/**
 * Converts the document to plain maps and lists, and records the position of each value. The `yaml` package's own
 * conversion is not used, because it throws on undefined aliases, builds circular data from recursive anchors and drops
 * positions.
 */
export function toPlainData(
  document: Document.Parsed,
  convertScalar: ScalarConverter = ({ value }) => value,
): PlainData {
  const converter = new DocumentConverter(convertScalar)
  const data = document.contents === null ? undefined : converter.value(document.contents, [], 0)
  return {
    data,
    errors: converter.errors,
    offset(path, at) {
      for (let length = path.length; length >= 0; length--) {
        const offsets = converter.offsetsByPath.get(pathKey(path.slice(0, length)))
        if (offsets === undefined) continue
        // If `path` does not exist, point to the key of its nearest ancestor. The user will look for the error there.
        const wantsKey = at === 'key' || length < path.length
        return wantsKey ? (offsets.key ?? offsets.value) : offsets.value
      }
      return undefined
    },
  }
}

class DocumentConverter {
  readonly errors: ConversionError[] = []
  readonly offsetsByPath = new Map<string, NodeOffsets>()
  readonly #anchors = new Map<string, Node>()
  readonly #nodesInProgress = new Set<Node>()
  readonly #convertScalar: ScalarConverter
  readonly #reportedLimits = new Set<string>()
  #valueCount = 0

  constructor(scalar: ScalarConverter) {
    this.#convertScalar = scalar
  }

  value(node: unknown, path: Path, fallbackOffset: number, key?: number): unknown {
    const offset = getNodeOffset(node) ?? key ?? fallbackOffset
    this.offsetsByPath.set(pathKey(path), key === undefined ? { value: offset } : { key, value: offset })
    if (path.length > MAX_DEPTH) return this.#reportLimit(TOO_DEEP_MESSAGE, offset, path)
    if (this.#exceedsValueLimit(1)) return this.#reportLimit(TOO_MANY_VALUES_MESSAGE, offset, path)
    const resolved = isAlias(node) ? this.#resolveAlias(node.source, offset, path) : (node as Node | null)
    if (resolved === null || resolved === undefined) return null
    const anchor = (resolved as { anchor?: string }).anchor
    if (anchor !== undefined) this.#anchors.set(anchor, resolved)
    if (isScalar(resolved)) return this.#convertScalar(resolved)
    this.#nodesInProgress.add(resolved)
    const result = isSeq(resolved)
      ? resolved.items.map((item, index) => this.value(item, [...path, index], offset))
      : isMap(resolved)
        ? this.#convertMap(resolved.items, path, offset)
        : null
    this.#nodesInProgress.delete(resolved)
    return result
  }

  #exceedsValueLimit(count: number): boolean {
    this.#valueCount += count
    return this.#valueCount > MAX_VALUES
  }

  #reportLimit(message: string, offset: number, path: Path): undefined {
    if (this.#reportedLimits.has(message)) return
    this.#reportedLimits.add(message)
    this.errors.push({ offset, path: path.slice(0, 3), message })
  }

  #resolveAlias(name: string, offset: number, path: Path): Node | undefined {
    const target = this.#anchors.get(name)
    if (target !== undefined && !this.#nodesInProgress.has(target)) return target
    const message =
      target === undefined
        ? 'the alias (*name) refers to an anchor (&name) that has not been defined yet'
        : 'the alias (*name) refers to a value that contains the alias itself'
    this.errors.push({ offset, path, message })
    return undefined
  }

  #convertMap(pairs: readonly Pair[], path: Path, fallbackOffset: number): Record<string, unknown> {
    const result: Record<string, unknown> = Object.create(null)
    const mergePairs: { pair: Pair; offset: number }[] = []
    for (const pair of pairs) {
      const offset = getNodeOffset(pair.key) ?? fallbackOffset
      const name = isScalar(pair.key) && pair.key.value !== null ? String(pair.key.value) : undefined
      if (name === undefined) {
        this.errors.push({ offset, path, message: 'a key must be plain text' })
      } else if (name === '<<') {
        mergePairs.push({ pair, offset })
      } else {
        result[name] = this.value(pair.value, [...path, name], offset, offset)
      }
    }
    for (const { pair, offset } of mergePairs) this.#applyMergeKey(result, pair.value, path, offset)
    return result
  }

  /** Applies a merge key (`<<: *name`), which copies the keys of another map unless they are already set. */
  #applyMergeKey(result: Record<string, unknown>, node: unknown, path: Path, fallbackOffset: number): void {
    const offset = getNodeOffset(node) ?? fallbackOffset
    const source = isAlias(node) ? this.#resolveAlias(node.source, offset, path) : node
    if (isSeq(source)) {
      for (const item of source.items) this.#applyMergeKey(result, item, path, offset)
    } else if (isMap(source)) {
      // Count every merged key towards `MAX_VALUES`, because checking a key takes time even if it is not copied.
      if (this.#exceedsValueLimit(source.items.length)) return this.#reportLimit(TOO_MANY_VALUES_MESSAGE, offset, path)
      const missingPairs = source.items.filter(
        (pair) => isScalar(pair.key) && !Object.hasOwn(result, String(pair.key.value)),
      )
      Object.assign(result, this.#convertMap(missingPairs, path, offset))
    } else if (source !== undefined) {
      this.errors.push({ offset, path, message: '`<<` requires a map, such as `<<: *name`' })
    }
  }
}

function getNodeOffset(node: unknown): number | undefined {
  return (node as { range?: readonly number[] } | null | undefined)?.range?.[0]
}
