import { registerHooks } from 'node:module'
import { parseAst } from 'rolldown/parseAst'

type Node = { readonly type: string; readonly start: number; readonly end: number; readonly [key: string]: unknown }

/** The code that writes the sentences of a night. The rest of `src/` also has SQL, scripts and Proxmox's own words. */
const SCRAMBLED_FILES = /\/src\/(?:core|engine|app|api|http|drivers|clients\/proxmox)\//
const FOREIGN_FILES = /\/node_modules\/|\/reboots\/months\.ts$/
const CEPH_CHECK = /^[A-Z]+_[A-Z_]+: /
const SEARCHING_METHODS = /^(?:includes|startsWith|endsWith|indexOf|has|split|replace|replaceAll)$/

/** From now on, the program is loaded with all its sentences reworded. */
export function scrambleOnImport(): void {
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      if (!SCRAMBLED_FILES.test(url) || FOREIGN_FILES.test(url) || !url.endsWith('.ts')) return loaded
      return { ...loaded, source: scrambleSource(String(loaded.source)) }
    },
  })
}

/**
 * Replaces the words of every string that has a space. Each string has its own cipher, so two copies of a phrase no
 * longer match. Strings that are searched for stay as they are, because they may be the words of another program.
 */
export function scrambleSource(source: string): string {
  const characters = source.split('')
  const scramble = ({ start, end }: Node) => {
    const shift = 1 + (start % 25)
    const rotate = (letter: string) => {
      const base = letter < 'a' ? 65 : 97
      return String.fromCharCode(base + ((letter.charCodeAt(0) - base + shift) % 26))
    }
    const text = source
      .slice(start, end)
      .replace(/\\u\w{4}|\\.|([A-Z]?[a-z]+)/g, (match, word?: string) => word?.replace(/./g, rotate) ?? match)
    for (let index = start; index < end; index += 1) characters[index] = text.charAt(index - start)
  }
  const visit = (node: Node, isSearchedFor: boolean): void => {
    const isString = node.type === 'Literal' && typeof node.value === 'string' && !CEPH_CHECK.test(node.value)
    const parts = isString ? [node] : node.type === 'TemplateLiteral' ? (node.quasis as Node[]) : []
    if (!isSearchedFor && parts.some(({ start, end }) => source.slice(start, end).includes(' ')))
      parts.forEach(scramble)
    const method = (node.callee as { property?: { name?: string } } | undefined)?.property?.name ?? ''
    const needle = SEARCHING_METHODS.test(method) ? (node.arguments as Node[])[0] : undefined
    const isComparison = node.operator === '===' || node.operator === '!=='
    for (const child of Object.values(node).flat() as (Node | null)[]) {
      if (child?.type !== undefined) visit(child, isComparison || child === needle)
    }
  }
  visit(parseAst(source, { lang: 'ts' }) as unknown as Node, false)
  return characters.join('')
}
