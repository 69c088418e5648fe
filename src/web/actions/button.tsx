import type { Action } from '../../api/page.ts'
import { Observable } from '../data/observable.ts'
import { isKiosk, route } from '../data/route.ts'
import { session } from '../data/session.ts'
import { actionLabels, isDangerous } from './catalog.ts'
import { findImmediateCall, sendImmediately } from './immediate.tsx'

/** The action that the dialog currently shows. */
export const proposedAction = new Observable<Action | undefined>(undefined)
export const proposeAction = (action: Action) => proposedAction.set(action)

/** Opens the dialog for an action, or sends it at once if it needs none. */
export function startAction(action: Action): void {
  const call = findImmediateCall(action)
  if (call === undefined) proposeAction(action)
  else void sendImmediately(call)
}

// Navigation closes the dialog, because phone users cancel with the back button.
route.subscribe(() => proposedAction.set(undefined))

/**
 * Reports whether to show action buttons. Visitors who are not logged in see them too, and the dialog asks them to log
 * in.
 */
export function shouldShowActionButtons(): boolean {
  return !isKiosk && session.value !== undefined && (session.value.mayAct || session.value.user === undefined)
}

/** A button that starts `action`. If `isLinkStyle` is set, the button is styled as a link. */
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
  const isImmediate = findImmediateCall(action) !== undefined
  const onClick = ({ detail: clickCount }: MouseEvent) => {
    // The second half of a double click could hit the button that has just taken this one's place.
    if (!isImmediate || clickCount < 2) startAction(action)
  }
  return (
    <button
      type="button"
      class={isLinkStyle ? 'quiet' : isDangerous(action) ? 'danger' : undefined}
      aria-haspopup={isImmediate ? undefined : 'dialog'}
      onClick={onClick}
    >
      {label ?? actionLabels(action)[isNamed ? 1 : 0]}
    </button>
  )
}
