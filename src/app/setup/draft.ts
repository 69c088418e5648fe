import { diff, isDeepStrictEqual } from 'node:util'
import {
  type Document,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  type Node,
  Pair,
  parseDocument,
  Scalar,
  type ToStringOptions,
  visit,
} from 'yaml'
import { type Path, valueAt } from '../../config/path.ts'
import { isRecord } from '../../core/json.ts'

/** The common YAML indentation styles. An edited file is written in whichever style changes the fewest lines. */
const YAML_INDENT_STYLES = [2, 4].flatMap((indent) =>
  [true, false].map((indentSeq) => ({ indent, indentSeq, lineWidth: 0 })),
)
/** A new value is written on one line if its JSON is at most this long. */
const MAX_INLINE_LENGTH = 104

const parse = (text: string): Document => parseDocument(text, { merge: true })
const toPlainData = (document: Document): unknown => document.toJS({ maxAliasCount: -1 })
/** Removes all whitespace from a line, except for its indentation. */
const stripInnerWhitespace = (line: string) => line.replaceAll(/(?<=\S)\s+/g, '')

/** Returns the comments of a node and of everything inside it. */
function collectComments(root: unknown): string[] {
  const comments: string[] = []
  if (isNode(root))
    visit(root, {
      Node: (_, node) => void comments.push(...[node.commentBefore, node.comment].flatMap((text) => text || [])),
    })
  return comments
}

/** Returns the items of `all` that `some` lacks. An item that occurs twice counts twice. */
function subtract(all: readonly string[], some: readonly string[]): string[] {
  const copies = Map.groupBy(some, (item) => item)
  return all.filter((item) => copies.get(item)?.pop() === undefined)
}

/** Puts those of `comments` above a node that it does not contain. */
function adoptComments(node: Node, comments: readonly string[]): void {
  const orphans = subtract(comments, collectComments(node))
  if (orphans.length > 0) node.commentBefore = [node.commentBefore ?? [], orphans].flat().join('\n')
}

/** An editable copy of a valid configuration file. Edits preserve comments and the formatting of unchanged lines. */
export class ConfigurationDraft {
  readonly #original: string
  /** The original file as the YAML library prints it, without any edits. */
  readonly #baselineText: string
  readonly #layout: ToStringOptions
  #document: Document
  #renderCache: { readonly rawText: string; readonly text: string } | undefined

  constructor(text: string) {
    this.#original = text
    this.#document = parse(text)
    const originalLines = new Set(text.split(/\r?\n/).map(stripInnerWhitespace))
    const candidates = YAML_INDENT_STYLES.map((layout) => {
      const printed = this.#document.toString(layout)
      return {
        layout,
        printed,
        kept: printed.split('\n').filter((line) => originalLines.has(stripInnerWhitespace(line))).length,
      }
    })
    const best = candidates.reduce((a, b) => (b.kept > a.kept ? b : a))
    this.#layout = best.layout
    this.#baselineText = best.printed
  }

  get(path: Path): unknown {
    return valueAt(toPlainData(this.#document), path)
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
    this.#setEntries(path, value)
    if (!isDeepStrictEqual(this.get(path), this.#createNode(value).toJSON()))
      this.#replace(path, this.#createNode(value))
    this.#wrapLongParents(path)
  }

  /** Changes an existing map or list entry by entry, so that its order and the places of its comments are kept. */
  #setEntries(path: Path, value: unknown): void {
    const [node, old] = [this.#document.getIn(path), this.get(path)]
    if (isSeq(node) && Array.isArray(value) && value.length >= node.items.length && node.items.length > 0) {
      for (const [index, item] of value.entries()) this.set([...path, index], item)
    } else if (isMap(node) && isRecord(old) && isRecord(value)) {
      for (const [key, item] of Object.entries(value)) if (item !== undefined) this.set([...path, key], item)
      for (const key of Object.keys(old)) if (value[key] === undefined) this.remove([...path, key])
    }
  }

  /** Adds an entry to a list, which is created if needed. */
  append(path: Path, value: unknown): void {
    if (!isSeq(this.#document.getIn(path))) this.set(path, this.get(path) ?? [])
    const list = this.#document.getIn(path)
    if (!isSeq(list)) return this.set(path, [...(this.get(path) as unknown[]), value])
    this.#expandAliases(path, false)
    if (list.items.length === 0) list.flow = !isRecord(value)
    list.add(this.#createNode(value))
    this.#wrapLongParents([...path, 0])
  }

  /** Removes a key, whose comments move to the top of its map, or a list entry together with its comments. */
  remove(path: Path): void {
    if (this.get(path) === undefined) return
    this.#prepareParents(path)
    this.#expandAliases(path, true)
    const parent = this.#document.getIn(path.slice(0, -1))
    const before = collectComments(parent)
    this.#document.deleteIn(path)
    if (isMap(parent)) adoptComments(parent, before)
  }

  /** Returns the comments of the original file that the edits have removed. */
  listLostComments(): string[] {
    const [before = [], after = []] = [this.#original, this.text()].map((text) =>
      [...new Lexer().lex(text)].filter((token) => token.startsWith('#')).map((token) => token.trim()),
    )
    return subtract(before, after)
  }

  /** Removes the matching entries of a list. */
  removeListEntries(path: Path, matches: (entry: unknown) => boolean): void {
    const list = this.get(path)
    if (!Array.isArray(list)) return
    for (let index = list.length - 1; index >= 0; index--) if (matches(list[index])) this.remove([...path, index])
  }

  /** Saves the current state of the draft, and returns a function that restores it. */
  checkpoint(): () => void {
    const saved = this.#document.clone()
    return () => {
      this.#document = saved.clone()
    }
  }

  text(): string {
    const rendered = this.#document.toString(this.#layout)
    if (rendered === this.#baselineText) return this.#original
    if (this.#renderCache?.rawText !== rendered)
      this.#renderCache = { rawText: rendered, text: this.#withOriginalSpacing(rendered) }
    return this.#renderCache.text
  }

  /** Restores the original spacing of unedited lines, because the YAML library reformats every line that it prints. */
  #withOriginalSpacing(rendered: string): string {
    const originalLines = new Map(this.#original.split(/\r?\n/).map((line) => [stripInnerWhitespace(line), line]))
    const unchanged = new Set(this.#baselineText.split('\n'))
    const trimBrackets = (line: string) => line.replaceAll('[ ', '[').replaceAll(' ]', ']')
    const lines = rendered
      .split('\n')
      .map((line) => (unchanged.has(line) && originalLines.get(stripInnerWhitespace(line))) || trimBrackets(line))
    const restored = lines.join(this.#original.includes('\r\n') ? '\r\n' : '\n')
    return isDeepStrictEqual(toPlainData(parse(restored)), toPlainData(this.#document)) ? restored : rendered
  }

  /** Adds a top-level key, preceded by an empty line, if the key does not exist yet. */
  #prepareSection([key]: Path): void {
    if (!isMap(this.#document.contents) || this.#document.has(key)) return
    this.#document.add(new Pair(Object.assign(new Scalar(key), { spaceBefore: true }), null))
  }

  /**
   * Ensures that every ancestor of `path` is a YAML map or sequence. Aliases are expanded, and missing or empty values
   * become maps.
   */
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
    const oldNode = this.#document.getIn(path, true)
    if (isNode(oldNode)) {
      const { comment, commentBefore } = oldNode
      // The comments of an empty section stay at the top of the section.
      const isEmpty = isScalar(oldNode) && oldNode.value === null
      Object.assign(node, isEmpty ? { commentBefore: commentBefore ?? comment } : { comment, commentBefore })
      if (isEmpty && commentBefore) node.comment = comment
      adoptComments(node, collectComments(oldNode))
    }
    this.#document.setIn(path, node)
  }

  /**
   * Expands the YAML aliases that refer to the node at `path` or to its ancestors. Otherwise, editing one host would
   * also change every host that is an alias of it. If `isReplaced` is true, aliases of the node's descendants are
   * expanded too.
   */
  #expandAliases(path: Path, isReplaced: boolean): void {
    const document = this.#document
    const edited = new Set(path.map((_, index) => document.getIn(path.slice(0, index + 1), true)))
    const targetNode = document.getIn(path, true)
    if (isReplaced && isNode(targetNode)) visit(targetNode, { Node: (_, node) => void edited.add(node) })
    visit(document, {
      Alias: (_, alias) => {
        const source = alias.resolve(document)
        if (source === undefined || !edited.has(source)) return undefined
        const { comment, commentBefore } = alias
        return Object.assign(this.#createNode(source.toJS(document, { maxAliasCount: -1 })), { comment, commentBefore })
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

  #createNode(value: unknown) {
    const node = this.#document.createNode(value, { aliasDuplicateObjects: false })
    visit(node, (_, child) => {
      if (isMap(child) || isSeq(child)) child.flow = JSON.stringify(child.toJSON()).length <= MAX_INLINE_LENGTH
    })
    return node
  }
}

/** `diff` marks a line with 1 if only its first argument has it, and with -1 if only the second has it. */
const DIFF_PREFIXES = { 1: '-', 0: ' ', [-1]: '+' }

/** Returns the changed lines prefixed with `+` or `-`. Each group of changes is preceded by one line of context. */
export function diffLines(before: string, after: string): string[] {
  // `diff` throws if both lists are empty.
  if (before === after) return []
  const [oldLines = [], newLines = []] = [before, after].map((text) =>
    text === '' ? [] : text.trimEnd().split(/\r\n?|\n/),
  )
  const lines = diff(oldLines, newLines).map(([operation, line]) => `${DIFF_PREFIXES[operation]} ${line}`)
  const isChange = (line = ' ') => !line.startsWith(' ')
  return lines.filter((line, index) => isChange(line) || (isChange(lines[index + 1]) && line.trim() !== ''))
}

/** Returns the first unused name in the sequence `baseName`, `baseName-2`, `baseName-3` and so on. */
export function findUnusedName(baseName: string, isTaken: (name: string) => boolean): string {
  let name = baseName
  for (let number = 2; isTaken(name); number++) name = `${baseName}-${number}`
  return name
}
