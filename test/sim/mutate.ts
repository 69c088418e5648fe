import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'rolldown'
import type { Core } from './core.ts'
import type { Mutant } from './mutant.ts'

const SOURCE = join(import.meta.dirname, '../../src/core')

/** The core with one bug in it. It is bundled, since one file loads many times faster than a copy of each. */
export async function mutate(mutant: Mutant): Promise<Core> {
  return (await mutateModule<{ realCore: Core }>(mutant, 'core.ts')).realCore
}

/** The same for any module, by its path from this folder. */
export async function mutateModule<Module>({ name, edits = [] }: Mutant, entry: string): Promise<Module> {
  const edited = new Map<string, string>()
  for (const { file, from, to } of edits) {
    const path = join(SOURCE, file)
    const parts = (edited.get(path) ?? readFileSync(path, 'utf8')).split(from)
    if (parts.length !== 2) {
      throw new Error(`the mutant “${name}” does not apply: ${file} holds ${parts.length - 1} times: ${from}`)
    }
    edited.set(path, parts.join(to))
  }
  const folder = mkdtempSync(join(tmpdir(), 'mutant-'))
  try {
    const file = join(folder, 'core.mjs')
    await build({
      input: join(import.meta.dirname, entry),
      external: /^node:/,
      plugins: [{ name: 'mutant', load: (path) => edited.get(path) }],
      output: { file },
    })
    return await import(pathToFileURL(file).href)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** The stories in the order in which they are tried on a mutant. */
export function likelyFirst<Story extends { readonly name: string }>(
  stories: readonly Story[],
  { first = '' }: Mutant,
): Story[] {
  const likely = stories.filter(({ name }) => name.startsWith(first))
  if (likely.length === 0) throw new Error(`no story begins with “${first}”`)
  return [...likely, ...stories.filter((story) => !likely.includes(story))]
}

/** Why a run fails; undefined where it passes. A mutant that names something that is gone proves nothing, and throws. */
export function failureOf(run: () => unknown): string | undefined {
  try {
    run()
    return undefined
  } catch (error) {
    if (error instanceof ReferenceError) throw error
    return String(error).split('\n')[0]
  }
}
