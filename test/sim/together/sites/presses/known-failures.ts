import type { PressFinding } from './findings.ts'

export type KnownPressFailure = {
  readonly title: string
  readonly kind: PressFinding['kind']
  /** The controls, rows or countdowns that have the fault. */
  readonly about: readonly string[]
}

/** The faults that are still open. Remove each with its fix, because nothing fails if one no longer occurs. */
export const KNOWN_PRESS_FAILURES: readonly KnownPressFailure[] = [
  {
    title: '"Stop watching" does not say that the last watched application alone now restarts the guest',
    kind: 'outlook not named',
    about: ['Stop watching', 'Watch again'],
  },
  {
    title: 'the dialog of a pause speaks only of hosts, although it also stops the restart of guests',
    kind: 'outlook not named',
    about: ['Pause', 'Resume'],
  },
]

export const findKnownFailure = ({ kind, about }: PressFinding) =>
  KNOWN_PRESS_FAILURES.find((known) => known.kind === kind && known.about.includes(about))
