import type { Guest } from '../../../../src/lab/world/index.ts'

/** `rings` is undefined until the owner has decided. `mayBeOff` allows an hour, which is longer than a night of presses. */
export type Choice = { readonly rings?: boolean; readonly isWatched: boolean; readonly mayBeOff?: boolean }

/** An acknowledgement, silence, mute or ignored alert, with the nodes and guests that it is about. */
export type Hush = { readonly kind: string; readonly names: readonly string[] }

const UNDECIDED: Choice = { isWatched: true }

/** What the owner has chosen on the page. It is learnt from their presses, and never from what the watchdog has stored. */
export class Choices {
  /** The guests that may be restarted for an application. */
  readonly restartable = new Set<string>()
  /** They last until they are undone, because a night of presses is shorter than a silence. */
  readonly #hushes: Hush[] = []
  readonly #byApplication = new Map<string, Choice>()

  of({ name }: Pick<Guest, 'name'>, port: number): Choice {
    return this.#byApplication.get(`${name}:${port}`) ?? UNDECIDED
  }

  choose(guest: Pick<Guest, 'name'>, port: number, change: Partial<Choice>): void {
    this.#byApplication.set(`${guest.name}:${port}`, { ...this.of(guest, port), ...change })
  }

  isReported(guest: Guest, port: number): boolean {
    const { isWatched, mayBeOff } = this.of(guest, port)
    return isWatched && !mayBeOff
  }

  rings(guest: Guest, port: number): boolean {
    return this.of(guest, port).rings === true && this.isReported(guest, port)
  }

  hush(hush: Hush): void {
    this.#hushes.push(hush)
  }

  /** Ends the last hush of a kind that is about one of the names, or about nothing if there are none. */
  endHush({ kind, names }: Hush): void {
    const isMeant = (hush: Hush) =>
      names.length === 0 ? hush.names.length === 0 : hush.names.some((name) => names.includes(name))
    const index = this.#hushes.findLastIndex((hush) => hush.kind === kind && isMeant(hush))
    if (index >= 0) this.#hushes.splice(index, 1)
  }

  isHushed(name: string): boolean {
    return this.#hushes.some(({ names }) => names.includes(name))
  }
}
