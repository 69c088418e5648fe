import type { Action } from '../../api/page.ts'
import { Observable } from '../data/observable.ts'
import { isKiosk, route } from '../data/route.ts'
import { session } from '../data/session.ts'
import { actionLabels, isDangerous } from './catalog.ts'

/** The action that the dialog currently shows. */
export const proposedAction = new Observable<Action | undefined>(undefined)
export const proposeAction = (action: Action) => proposedAction.set(action)

// Navigation closes the dialog, because phone users cancel with the back button.
route.subscribe(() => proposedAction.set(undefined))

/**
 * Reports whether to show action buttons. Visitors who are not logged in see them too, and the dialog asks them to log
 * in.
 */
export function shouldShowActionButtons(): boolean {
  return !isKiosk && session.value !== undefined && (session.value.mayAct || session.value.user === undefined)
}

/**
 * A button that opens the confirmation dialog for `action`, so that a single tap never runs an action. If `isLinkStyle`
 * is set, the button is styled as a link.
 */
export function ActionButton({
  action,
  isLinkStyle,
  isNamed,
  label,
}: {
  action: Action
  isLinkStyle?: boolean
  isNamed?: boolean
  label?: string
}) {
  if (!shouldShowActionButtons()) return null
  return (
    <button
      type="button"
      class={isLinkStyle ? 'quiet' : isDangerous(action) ? 'danger' : undefined}
      aria-haspopup="dialog"
      onClick={() => proposeAction(action)}
    >
      {label ?? actionLabels(action)[isNamed ? 1 : 0]}
    </button>
  )
}
