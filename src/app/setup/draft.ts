import { isDeepStrictEqual } from 'node:util'
import {
  type Document,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Node,
  Pair,
  parseDocument,
  Scalar,
  type ToStringOptions,
  visit,
} from 'yaml'
import { type Path, valueAt } from '../../config/path.ts'
import { isRecord } from '../../core/json.ts'

/** The common indentation styles. A file is printed in the style that leaves most of its lines unchanged. */
const LAYOUTS = [2, 4].flatMap((indent) => [true, false].map((indentSeq) => ({ indent, indentSeq, lineWidth: 0 })))
/** A new value is written on one line if its JSON is at most this long. */
const MAX_INLINE_LENGTH = 104

const parse = (text: string): Document => parseDocument(text, { merge: true })
const dataOf = (document: Document): unknown => document.toJS({ maxAliasCount: -1 })
/** Removes all whitespace from a line, except for its indentation. */
const squeeze = (line: string) => line.replaceAll(/(?<=\S)\s+/g, '')

/** A valid configuration file that is being edited. Comments, other keys and the layout of unchanged lines are kept. */
export class Draft {
  readonly #original: string
  /** The original file as the YAML library prints it, without any edits. */
  readonly #untouched: string
  readonly #layout: ToStringOptions
  #document: Document
  #printed: { readonly plain: string; readonly text: string } | undefined

  constructor(text: string) {
    this.#original = text
    this.#document = parse(text)
    const written = new Set(text.split(/\r?\n/).map(squeeze))
    const printings = LAYOUTS.map((layout) => {
      const printed = this.#document.toString(layout)
      return { layout, printed, kept: printed.split('\n').filter((line) => written.has(squeeze(line))).length }
    })
    const best = printings.reduce((one, other) => (other.kept > one.kept ? other : one))
    this.#layout = best.layout
    this.#untouched = best.printed
  }

  get(path: Path): unknown {
    return valueAt(dataOf(this.#document), path)
  }

  /** Returns the entries of a list of maps. A missing list is empty. */
  entries(path: Path): readonly Record<string, unknown>[] {
    const list = this.get(path)
    return Array.isArray(list) ? list.map((entry) => (isRecord(entry) ? entry : {})) : []
  }

  set(path: Path, value: unknown): void {
    if (isDeepStrictEqual(this.get(path), value)) return
    this.#prepareSection(path)
    this.#prepareParents(path)
    this.#expandAliases(path, true)
    this.#replace(path, this.#nodeOf(value))
    this.#wrapLongParents(path)
  }

  /** Adds an entry to a list, which is created if needed. */
  append(path: Path, value: unknown): void {
    if (!isSeq(this.#document.getIn(path))) this.set(path, this.get(path) ?? [])
    const list = this.#document.getIn(path)
    if (!isSeq(list)) return this.set(path, [...(this.get(path) as unknown[]), value])
    this.#expandAliases(path, false)
    if (list.items.length === 0) list.flow = !isRecord(value)
    list.add(this.#nodeOf(value))
    this.#wrapLongParents([...path, 0])
  }

  remove(path: Path): void {
    if (this.get(path) === undefined) return
    this.#prepareParents(path)
    this.#expandAliases(path, true)
    this.#document.deleteIn(path)
  }

  /** Removes the matching entries of a list. */
  removeFrom(path: Path, matches: (entry: unknown) => boolean): void {
    const list = this.get(path)
    if (!Array.isArray(list)) return
    for (let index = list.length - 1; index >= 0; index--) if (matches(list[index])) this.remove([...path, index])
  }

  /** Returns a function that undoes all later changes. */
  checkpoint(): () => void {
    const saved = this.#document.clone()
    return () => {
      this.#document = saved.clone()
    }
  }

  text(): string {
    const plain = this.#document.toString(this.#layout)
    if (plain === this.#untouched) return this.#original
    if (this.#printed?.plain !== plain) this.#printed = { plain, text: this.#withOriginalSpacing(plain) }
    return this.#printed.text
  }

  /** Restores the original spacing of unedited lines, because the YAML library reformats every line that it prints. */
  #withOriginalSpacing(plain: string): string {
    const written = new Map(this.#original.split(/\r?\n/).map((line) => [squeeze(line), line]))
    const unchanged = new Set(this.#untouched.split('\n'))
    const tidy = (line: string) => line.replaceAll('[ ', '[').replaceAll(' ]', ']')
    const lines = plain.split('\n').map((line) => (unchanged.has(line) && written.get(squeeze(line))) || tidy(line))
    const restored = lines.join(this.#original.includes('\r\n') ? '\r\n' : '\n')
    return isDeepStrictEqual(dataOf(parse(restored)), dataOf(this.#document)) ? restored : plain
  }

  /** Adds a top-level key, preceded by an empty line, if the key does not exist yet. */
  #prepareSection([key]: Path): void {
    if (!isMap(this.#document.contents) || this.#document.has(key)) return
    this.#document.add(new Pair(Object.assign(new Scalar(key), { spaceBefore: true }), null))
  }

  /** Ensures that every parent on the path is an actual collection, and not an empty value or an alias. */
  #prepareParents(path: Path): void {
    for (let depth = 1; depth < path.length; depth++) {
      const parent = path.slice(0, depth)
      if (isCollection(this.#document.getIn(parent))) continue
      this.#expandAliases(parent, true)
      this.#replace(parent, this.#document.createNode(this.get(parent) ?? {}))
    }
  }

  /** Replaces the node at `path`, and keeps the comments of the old node. */
  #replace(path: Path, node: Node): void {
    const before = this.#document.getIn(path, true)
    if (isNode(before)) {
      const { comment, commentBefore } = before
      // The comments of an empty section stay at the top of the section.
      const isEmpty = isScalar(before) && before.value === null
      Object.assign(node, isEmpty ? { commentBefore: commentBefore ?? comment } : { comment, commentBefore })
      if (isEmpty && commentBefore) node.comment = comment
    }
    this.#document.setIn(path, node)
  }

  /**
   * Replaces every alias of a node on the path with a copy of that node. If `isReplaced` is set, the same is done for
   * the nodes below the path. Otherwise, editing one host would also change the hosts that refer to it.
   */
  #expandAliases(path: Path, isReplaced: boolean): void {
    const document = this.#document
    const edited = new Set(path.map((_, index) => document.getIn(path.slice(0, index + 1), true)))
    const end = document.getIn(path, true)
    if (isReplaced && isNode(end)) visit(end, { Node: (_, node) => void edited.add(node) })
    visit(document, {
      Alias: (_, alias) => {
        const source = alias.resolve(document)
        if (source === undefined || !edited.has(source)) return undefined
        const { comment, commentBefore } = alias
        return Object.assign(this.#nodeOf(source.toJS(document, { maxAliasCount: -1 })), { comment, commentBefore })
      },
    })
  }

  /** Switches the collections on a path to multi-line style once they no longer fit on one line. */
  #wrapLongParents(path: Path): void {
    for (let depth = 1; depth < path.length; depth++) {
      const parent = this.#document.getIn(path.slice(0, depth))
      if (isCollection(parent) && JSON.stringify(this.get(path.slice(0, depth))).length > MAX_INLINE_LENGTH)
        parent.flow = false
    }
  }

  #nodeOf(value: unknown) {
    const node = this.#document.createNode(value, { aliasDuplicateObjects: false })
    visit(node, (_, each) => {
      if (isMap(each) || isSeq(each)) each.flow = JSON.stringify(each.toJSON()).length <= MAX_INLINE_LENGTH
    })
    return node
  }
}

/** Returns the changed lines prefixed with `+` or `-`. Each group of changes is preceded by one line of context. */
export function changedLines(before: string, after: string): string[] {
  const [old = [], now = []] = [before, after].map((text) => (text === '' ? [] : text.trimEnd().split(/\r?\n/)))
  const lastIndex = new Map(now.map((line, index) => [line, index]))
  const lines: string[] = []
  for (let from = 0, to = 0; from < old.length || to < now.length; ) {
    if (old[from] === now[to]) {
      lines.push(`  ${now[to++]}`)
      from++
    } else if (from < old.length && (lastIndex.get(old[from] ?? '') ?? -1) < to) lines.push(`- ${old[from++]}`)
    else lines.push(`+ ${now[to++]}`)
  }
  const isChange = (line = ' ') => !line.startsWith(' ')
  return lines.filter((line, index) => isChange(line) || (isChange(lines[index + 1]) && line.trim() !== ''))
}

/** Returns `wanted`, or the first of `wanted-2`, `wanted-3` and so on that is not taken. */
export function freeName(wanted: string, isTaken: (name: string) => boolean): string {
  let name = wanted
  for (let number = 2; isTaken(name); number++) name = `${wanted}-${number}`
  return name
}
