import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { EngineFlaws } from './core.ts'

const SOURCE = join(import.meta.dirname, '../../src/core')

/** A plausible bug, given either as replacements in the files of `src/core` or as a flaw of the engine. */
export type Mutant = {
  readonly name: string
  readonly edits?: readonly Edit[]
  readonly flaws?: EngineFlaws
  /** The beginning of the name of the story that is tried first. */
  readonly first?: string
}
export type Edit = { readonly file: string; readonly from: string; readonly to: string }

/** Changes nothing, but is copied like a real mutant, since it edits a file that much of the core depends on. */
export const NO_BUG: Mutant = {
  name: 'none',
  edits: edit('guards/evaluate.ts', 'const sentence = code', 'const sentence = code'),
}

export function edit(file: string, from: string, to: string): readonly Edit[] {
  return [{ file, from, to }]
}

/** Returns the text of each file that a mutant edits, by its path. */
export function applyEdits({ name, edits = [] }: Mutant): Map<string, string> {
  const edited = new Map<string, string>()
  for (const { file, from, to } of edits) {
    const path = join(SOURCE, file)
    const parts = (edited.get(path) ?? readFileSync(path, 'utf8')).split(from)
    if (parts.length !== 2) {
      throw new Error(`the mutant “${name}” does not apply: ${file} holds ${parts.length - 1} times: ${from}`)
    }
    edited.set(path, parts.join(to))
  }
  return edited
}
