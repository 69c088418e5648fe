import { formatShortList } from '../../../core/format.ts'
import type { Choice } from '../dialogue.ts'
import type { SetupOptions, SetupStep } from '../options.ts'
import type { SetupSession } from '../session.ts'

const MAX_NAMES = 3

/** A run of `setup` as it could be typed. Without a step, it is the whole setup. */
export type StepRun = { readonly step?: SetupStep | 'act'; readonly options?: SetupOptions }

/** Either edits the draft, which the menu then saves, or returns the step to run. */
type Ask = (session: SetupSession) => Promise<StepRun | undefined> | Promise<void>

export type MenuEntry = {
  readonly title: string
  /** Returns the present value, or undefined to hide the entry. It must not contain a secret or a URL that may be one. */
  readonly describe: (session: SetupSession) => string | undefined
  readonly ask: Ask
}

export type Action = Omit<Choice, 'value'> & { readonly ask: Ask }

/** Asks which of an entry's actions to take, unless there is only one. */
export async function chooseAction(session: SetupSession, actions: readonly Action[]): Promise<StepRun | undefined> {
  const choices = actions.map(({ label, hint }, index) => ({ value: String(index), label, hint }))
  const index = actions.length === 1 ? 0 : Number(await session.dialogue.select('What do you want to do?', choices))
  return (await actions[index]?.ask(session)) ?? undefined
}

export const askAsStep = (step: StepRun['step'], options?: SetupOptions) => async () => ({ step, options })

/** Returns the actions that stand for `--replace NAME` and `--remove NAME` of a step. */
export function listReplacements(step: SetupStep, entries: readonly { readonly name: string }[]): Action[] {
  return entries.flatMap(({ name }) => [
    { label: `Replace ${name}`, ask: askAsStep(step, { replace: name }) },
    { label: `Remove ${name}`, ask: askAsStep(step, { remove: name }) },
  ])
}

export function describeNames(entries: readonly { readonly name: string }[]): string {
  const names = entries.map(({ name }) => name)
  return formatShortList(names, MAX_NAMES, MAX_NAMES - 1) || 'none'
}
