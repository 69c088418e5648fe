import { useEffect } from 'preact/hooks'
import type { Action, ActionPreview, StatusMessage } from '../../api/page.ts'
import { Observable, useObservable } from '../data/observable.ts'
import { post, session } from '../data/session.ts'
import { StatusList } from '../parts/text.tsx'
import { type ActionResponse, describeActionReply, isPlainSuccess } from './outcome.ts'

// This file sends the few actions that need no dialog, because they change no machine and can be undone.

const IMMEDIATE_CHOICES = ['confirm', 'rename', 'stop-watching', 'watch']
const SUCCESS_SHOWN_MS = 5_000

const outcome = new Observable<readonly StatusMessage[]>([])
const dismiss = () => outcome.set([])
export const showNotice = (messages: readonly StatusMessage[]) => outcome.set(messages)

/** The number of actions that have been answered, with or without a dialog. Lists refresh when it changes. */
export const answeredActionCount = new Observable(0)

export async function sendAction({ path, body }: ActionPreview['call'], timeoutMs?: number) {
  const reply = await post<ActionResponse>(path, body, timeoutMs)
  answeredActionCount.set(answeredActionCount.value + 1)
  return describeActionReply(reply)
}

/** Returns the request of an action that needs no dialog. A visitor always needs the dialog, to log in. */
export function findImmediateCall(action: Action): ActionPreview['call'] | undefined {
  if (!session.value?.mayAct) return undefined
  if (action.order === 'confirm-applications') return { path: '/api/v1/applications/confirm-all', body: {} }
  if (action.order !== 'choose-application' || !IMMEDIATE_CHOICES.includes(action.choice.do)) return undefined
  const { cluster, guest, choice } = action
  return { path: '/api/v1/applications/choices', body: { cluster, guest, choice } }
}

export async function sendImmediately(call: ActionPreview['call']): Promise<void> {
  showNotice(await sendAction(call))
}

/** Shows the outcome of the last action, unless its dialog does. Only a success goes away by itself. */
export function ActionToast() {
  const messages = useObservable(outcome)
  useEffect(() => {
    const timer = messages.length > 0 && isPlainSuccess(messages) ? setTimeout(dismiss, SUCCESS_SHOWN_MS) : undefined
    return () => clearTimeout(timer)
  }, [messages])
  return (
    <div aria-live="polite">
      {messages.length > 0 && (
        <section class="toast" aria-label="Outcome">
          <StatusList messages={messages} />
          <button type="button" class="quiet" onClick={dismiss}>
            Dismiss
          </button>
        </section>
      )}
    </div>
  )
}
