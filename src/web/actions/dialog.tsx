import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { type Action, type ActionPreview, PAGE_PATHS, type StatusMessage } from '../../api/page.ts'
import type { Session } from '../../api/session.ts'
import { type Reply, SLOW_REQUEST_TIMEOUT_MS } from '../data/api-client.ts'
import { useObservable } from '../data/observable.ts'
import { post } from '../data/session.ts'
import { TextField } from '../parts/fields.tsx'
import { InlineText, SentenceList, StatusList } from '../parts/text.tsx'
import { Note } from '../parts/tone.tsx'
import { LoginForm } from '../screens/login.tsx'
import { proposeAction, proposedAction } from './button.tsx'
import { actionLabels, getDismissalLabel, isDangerous, NOTE_FIELD_BY_ACTION } from './catalog.ts'
import { sendAction, showNotice } from './immediate.tsx'
import { ActionOptions } from './options.tsx'
import { isPlainSuccess } from './outcome.ts'

const MAX_NOTE_LENGTH = 500

const close = () => proposedAction.set(undefined)

/**
 * The confirmation dialog for actions. It asks the user to log in if necessary and previews the action. After the
 * user confirms, a plain success closes it, and it shows any other result.
 */
export function ActionDialog({ session }: { session: Session }) {
  const action = useObservable(proposedAction)
  return action === undefined ? null : <Dialog action={action} session={session} />
}

function Dialog({ action, session }: { action: Action; session: Session }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const title = useRef<HTMLHeadingElement>(null)
  const [outcome, setOutcome] = useState<readonly StatusMessage[] | 'sent'>()
  useLayoutEffect(() => {
    const element = dialog.current
    element?.showModal()
    // Close the dialog explicitly, so that the browser returns the focus to the button that opened it.
    return () => element?.close()
  }, [])
  // Focus the title instead of a field, because a phone's keyboard would cover the preview.
  useLayoutEffect(() => title.current?.focus(), [session.mayAct, outcome === undefined])

  const send = async (call: ActionPreview['call']) => {
    setOutcome('sent')
    // Requests to switch power use the short timeout, because a browser may resend a pending request when its
    // connection breaks. A request that is resent late could start a second power cycle.
    const timeoutMs = action.order === 'switch' ? undefined : SLOW_REQUEST_TIMEOUT_MS
    const messages = await sendAction(call, timeoutMs)
    // The user may have stopped waiting, and opened another dialog since.
    if (!dialog.current?.isConnected) return showNotice(messages)
    // The plan of an update is there to be read, even if nothing in it is wrong.
    if (!isPlainSuccess(messages) || action.order === 'plan-update') return setOutcome(messages)
    close()
    showNotice(messages)
  }
  return (
    <dialog ref={dialog} aria-labelledby="action" onClose={({ currentTarget }) => currentTarget.isConnected && close()}>
      <div class="stack">
        <div>
          <h2 id="action" ref={title} tabIndex={-1}>
            {actionLabels(action)[1]}
          </h2>
          <div class="outcome" role="status">
            {outcome === 'sent'
              ? 'Request sent. Waiting for the response…'
              : outcome && <StatusList messages={outcome} />}
          </div>
        </div>
        {outcome !== undefined ? (
          <button type="button" onClick={close}>
            {outcome === 'sent' ? 'Stop waiting' : 'Close'}
          </button>
        ) : session.mayAct ? (
          <ConfirmationForm action={action} send={send} />
        ) : (
          <>
            <p>
              {session.user === undefined
                ? 'Log in first. Nothing will happen until you confirm.'
                : `${session.user.name} has read-only access. Log in as an operator to do this.`}
            </p>
            <LoginForm session={session} />
            <button type="button" onClick={close}>
              {getDismissalLabel(action)}
            </button>
          </>
        )}
      </div>
    </dialog>
  )
}

function ConfirmationForm({ action, send }: { action: Action; send: (call: ActionPreview['call']) => void }) {
  const [previewState, setPreviewState] = useState<{ action: Action; reply: Reply<ActionPreview>; changed?: boolean }>()
  const [note, setNote] = useState('')
  const [typedName, setTypedName] = useState('')
  const [checking, setChecking] = useState(false)
  /** This counter increases with each preview and when the dialog closes, so that outdated responses are ignored. */
  const latestRequestId = useRef(0)
  const requestPreview = async (previewedAction: Action) => {
    const requestId = ++latestRequestId.current
    setChecking(true)
    // Previewing an action on a guest queries the guest's storage, which is slow if the storage is unreachable.
    // A postponement waits for its forecasts.
    const reply = await post<ActionPreview>(
      PAGE_PATHS.preview,
      previewedAction,
      'guest' in previewedAction || previewedAction.order === 'postpone' ? SLOW_REQUEST_TIMEOUT_MS : undefined,
    )
    if (requestId !== latestRequestId.current) return undefined
    setChecking(false)
    return reply
  }
  const refreshPreview = async () => {
    const reply = await requestPreview(action)
    if (reply) setPreviewState({ action, reply })
  }
  useLayoutEffect(() => {
    void refreshPreview()
    return () => {
      latestRequestId.current += 1
    }
  }, [action])

  const preview = previewState?.reply.ok ? previewState.reply.value : undefined
  const errorMessage =
    previewState?.reply.ok === false ? `${previewState.reply.sentence} Nothing was done.` : preview?.refused?.sentence
  const name = preview?.typeToConfirm
  const noteField = NOTE_FIELD_BY_ACTION[action.order]
  const ready =
    previewState?.action === action &&
    !checking &&
    (action.order !== 'allow-restarts' || action.guests.length > 0) &&
    errorMessage === undefined &&
    (name === undefined || typedName.trim() === name)

  /**
   * Fetches the preview again and sends the action only if the preview still applies. The action's effect may have
   * changed while the dialog was open.
   */
  const confirm = async (event: Event) => {
    event.preventDefault()
    if (!ready) return
    const reply = await requestPreview(noteField && note.trim() ? { ...action, [noteField]: note.trim() } : action)
    if (reply === undefined) return
    if (reply.ok && reply.value.basis === preview?.basis && reply.value.refused === undefined)
      return send(reply.value.call)
    setTypedName('')
    setPreviewState({ action, reply, changed: reply.ok })
  }

  return (
    <form class="stack" onSubmit={confirm}>
      <ActionOptions action={action} onChange={proposeAction} refusalCode={preview?.refused?.code} />
      <div class="stack" aria-live="polite" aria-busy={checking}>
        {previewState === undefined && <p class="dim">Checking what would happen…</p>}
        {previewState?.changed && (
          <Note tone="info">
            Something changed while this dialog was open, so nothing was done. Review the details and confirm again.
          </Note>
        )}
        {preview && preview.will.length > 0 && (
          <div class="tight">
            <h3>What {errorMessage ? 'would' : 'will'} happen</h3>
            <SentenceList sentences={preview.will} />
          </div>
        )}
        {preview && preview.against.length > 0 && (
          <Note tone="warning">
            <h3>Warnings</h3>
            <SentenceList sentences={preview.against} />
          </Note>
        )}
        {errorMessage && (
          <Note tone="critical">
            <InlineText text={errorMessage} />
          </Note>
        )}
      </div>
      {preview && !errorMessage && (
        <>
          {noteField && (
            <TextField
              label={noteField === 'reason' ? 'Reason (optional)' : 'Comment (optional)'}
              value={note}
              onChange={setNote}
              maxLength={MAX_NOTE_LENGTH}
            />
          )}
          {name !== undefined && (
            <TextField
              label={
                <>
                  Type <b>{name}</b> to confirm
                </>
              }
              value={typedName}
              onChange={setTypedName}
            />
          )}
        </>
      )}
      <div class="choices">
        <button type="button" onClick={close}>
          {getDismissalLabel(action)}
        </button>
        {errorMessage ? (
          <button key="check" type="button" disabled={checking} onClick={refreshPreview}>
            Check again
          </button>
        ) : (
          <button key="send" type="submit" class={isDangerous(action) ? 'primary danger' : 'primary'} disabled={!ready}>
            {actionLabels(action)[0]}
          </button>
        )}
      </div>
    </form>
  )
}
