import type { ConfigurationDraft } from '../../app/setup/draft.ts'
import type { Path } from '../../config/path.ts'
import { formatList } from '../../core/format.ts'
import { SetupAbortedError } from './dialogue.ts'

/** Returns `name`, which was passed to `flag`, if it is one of the configured `names`. */
export function requireConfigured(flag: string, name: string, names: readonly string[]): string {
  if (names.includes(name)) return name
  const expected = names.length === 0 ? 'this step has set up nothing yet' : `the names are ${formatList(names)}`
  throw new SetupAbortedError('usage', `${flag} ${name}: no such name is configured; ${expected}.`)
}

/** Replaces a name in a list of names. Without a `successor`, or if the list already has that, the name is removed. */
export function replaceInList(draft: ConfigurationDraft, path: Path, name: string, successor?: string): void {
  const list = draft.get(path)
  if (!Array.isArray(list) || !list.includes(name)) return
  if (successor === undefined || list.includes(successor)) draft.removeListEntries(path, (entry) => entry === name)
  else draft.set([...path, list.indexOf(name)], successor)
}

/** Removes the entry of a list whose `name` is the given one. */
export function removeNamedEntry(draft: ConfigurationDraft, path: Path, name: string): void {
  const index = draft.entries(path).findIndex((entry) => String(entry.name) === name)
  if (index >= 0) draft.remove([...path, index])
}
