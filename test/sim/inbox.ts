import type { AlertUpdate, InboxItem } from '../../src/core/alert-catalog/types.ts'

export type Arrived = { readonly trueMs: number; readonly incoming: InboxItem }

/**
 * The alert inbox as stored on disk. Writes that fail on a full disk stay pending, and are lost if the process dies.
 */
export class Inbox {
  #rows: Arrived[] = []
  #owed: Arrived[] = []

  get rows(): readonly Arrived[] {
    return this.#rows
  }

  take(incoming: readonly InboxItem[], ok: boolean, trueMs: number): void {
    for (const each of incoming) this.#owed.push({ trueMs, incoming: each })
    if (!ok || this.#owed.length === 0) return
    this.#rows.push(...this.#owed)
    this.#owed = []
  }

  forgetOwed(): void {
    this.#owed = []
  }

  lose(): void {
    this.#rows = []
  }

  /** Returns the updates of an alert, oldest first. */
  of(name: string, subject?: string): AlertUpdate[] {
    return this.#rows.flatMap(({ incoming }) => {
      if (incoming.kind !== 'alert' || incoming.labels.alertname !== name) return []
      return subject === undefined || Object.values(incoming.labels).includes(subject) ? [incoming] : []
    })
  }

  /** Returns the statuses of an alert in order, such as `firing resolved`. */
  story(name: string, subject?: string): string {
    return this.of(name, subject)
      .map(({ status }) => status)
      .join(' ')
  }

  fires(name: string, subject?: string): boolean {
    return this.of(name, subject).at(-1)?.status === 'firing'
  }

  /** Returns the codes of the notes about a host or device. */
  notes(about: string): string[] {
    return this.#rows.flatMap(({ incoming }) =>
      incoming.kind === 'note' && (incoming.host === about || incoming.device === about) ? [incoming.code] : [],
    )
  }
}
