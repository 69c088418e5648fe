import type { Action } from '../../api/page.ts'
import { isKiosk, route } from '../data/route.ts'
import { session } from '../data/session.ts'
import { Shared } from '../data/shared.ts'
import { isDangerous, namesOf } from './catalog.ts'

/** The action that the dialog is open for. */
export const proposed = new Shared<Action | undefined>(undefined)
export const propose = (action: Action) => proposed.set(action)

// On a phone, "back" is how one says no.
route.subscribe(() => proposed.set(undefined))

/** Whoever has not logged in yet sees the buttons, too: the dialog asks for the login. */
export function offersActions(): boolean {
  return !isKiosk && session.value !== undefined && (session.value.mayAct || session.value.user === undefined)
}

/** Only opens the dialog: nothing on the page acts on one tap. */
export function ActionButton({ action }: { action: Action }) {
  if (!offersActions()) return null
  return (
    <button
      type="button"
      class={isDangerous(action) ? 'danger' : undefined}
      aria-haspopup="dialog"
      onClick={() => propose(action)}
    >
      {namesOf(action)[0]}
    </button>
  )
}
