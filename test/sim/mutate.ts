import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type Plugin } from 'rolldown'
import type { Core } from './core.ts'
import { applyEdits, type Mutant } from './mutant.ts'

/** Returns the core with one bug in it. */
export async function mutate(mutant: Mutant): Promise<Core> {
  return (await mutateModule<{ realCore: Core }>(mutant, 'core.ts')).realCore
}

/**
 * Returns any module, by its path from this folder, with one bug in it. Only the edited files and their dependents are
 * copied into a bundle. The other files are shared with the real program, so V8 need not compile and optimise them
 * again.
 */
export async function mutateModule<Module>(mutant: Mutant, entry: string): Promise<Module> {
  const edited = applyEdits(mutant)
  const input = join(import.meta.dirname, entry)
  const importers = await importersBelow(input)
  const copied = new Set([input, ...edited.keys()])
  for (const path of copied) for (const importer of importers.get(path) ?? []) copied.add(importer)
  const folder = mkdtempSync(join(tmpdir(), 'mutant-'))
  try {
    const file = join(folder, 'core.mjs')
    await build({
      input,
      platform: 'node',
      external: (path, _importer, isResolved) => isResolved && !copied.has(path),
      makeAbsoluteExternalsRelative: false,
      plugins: [{ name: 'mutant', load: (path) => edited.get(path) }],
      output: { file },
    })
    return await import(pathToFileURL(file).href)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const importersByInput = new Map<string, ReadonlyMap<string, readonly string[]>>()

/** Returns, for each file that `input` reaches, the files that import it. */
async function importersBelow(input: string): Promise<ReadonlyMap<string, readonly string[]>> {
  const known = importersByInput.get(input)
  if (known !== undefined) return known
  const importers = new Map<string, string[]>()
  const noting: Plugin = {
    name: 'importers',
    moduleParsed({ id, importedIds, dynamicallyImportedIds }) {
      for (const path of [...importedIds, ...dynamicallyImportedIds]) {
        importers.set(path, [...(importers.get(path) ?? []), id])
      }
    },
  }
  await build({ input, platform: 'node', plugins: [noting], write: false })
  importersByInput.set(input, importers)
  return importers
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

/**
 * Returns the reason why a run fails, or undefined if it passes. A ReferenceError is rethrown, because a mutant that
 * refers to a removed name proves nothing.
 */
export function failureOf(run: () => unknown): string | undefined {
  try {
    run()
    return undefined
  } catch (error) {
    if (error instanceof ReferenceError) throw error
    return String(error).split('\n')[0]
  }
}
