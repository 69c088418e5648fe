import { useState } from 'preact/hooks'
import type { GuestApplicationRows } from '../../api/page-applications.ts'
import { capitalize } from '../../core/format.ts'
import { explainForbiddenPort, type PortCheck } from '../../core/guests/applications/ports.ts'
import { formatRoundedDuration } from '../../core/problems/format.ts'
import { APPLICATION_NAME, APPLICATION_PATH } from '../../core/state/features/applications.ts'
import { ActionButton, proposeAction, shouldShowActionButtons } from '../actions/button.tsx'
import { formatApproximateAge, getRemainingMs } from '../data/live.ts'
import { Card } from '../parts/card.tsx'
import { SelectField, TextField } from '../parts/fields.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { Note } from '../parts/tone.tsx'
import { ApplicationLine, toAction } from './application-line.tsx'

type Props = { view: GuestApplicationRows }

const STAGE_NOTES = {
  announced: ['warning', 'A restart was announced', ''],
  cancelled: ['info', 'The restart was cancelled', 'There will be no other for this outage.'],
  sent: ['info', 'The restart began', 'The applications have ten minutes to come back.'],
  failed: ['critical', 'The restart failed', ''],
} as const

const PROTOCOL_OPTIONS = [
  ['http', 'HTTP'],
  ['https', 'HTTPS'],
  ['tcp', 'TCP'],
  ['dns', 'DNS'],
] as const
const DNS_PORT = '53'

/** Shows the applications of one guest, with the operator's choices. */
export function GuestApplications({ view }: Props) {
  const { address, isAddressConfirmed, notWatched, applications } = view
  const place = joinWithDots(address, !isAddressConfirmed && 'unconfirmed')
  return (
    <Card title="Applications" aside={<span class="dim">{place}</span>}>
      <RestartStage view={view} />
      {notWatched && (
        <p>
          <b>Not watched.</b> <InlineText text={notWatched.sentence} />
        </p>
      )}
      <ul class="items">
        {applications.map((application) => (
          <ApplicationLine key={application.id} view={view} application={application} />
        ))}
        {(applications.length > 0 || view.restart.isAllowed) && <RestartConsent view={view} />}
        {/* The key empties and closes the form once the application has been added. */}
        {shouldShowActionButtons() && (
          <AddForm key={`add ${applications.filter(({ origin }) => origin === 'added').length}`} view={view} />
        )}
      </ul>
    </Card>
  )
}

/** The reason for a hold stands beside the consent. */
function describeWait({ due, hold }: GuestApplicationRows['restart']): string {
  if (hold !== undefined) return 'It is on hold.'
  const remainingMs = getRemainingMs(due === undefined ? undefined : Date.parse(due))
  return remainingMs === undefined ? '' : `It comes in about ${formatRoundedDuration(remainingMs)}.`
}

function RestartStage({ view }: Props) {
  const { stage, since, failure } = view.restart
  if (stage === undefined || since === undefined) return null
  const [tone, event, outlook] = STAGE_NOTES[stage]
  return (
    <Note tone={tone}>
      {event} {formatApproximateAge(Date.parse(since))} ago.{' '}
      {stage === 'announced' ? describeWait(view.restart) : (failure ?? outlook)}
    </Note>
  )
}

function RestartConsent({ view }: Props) {
  const { isAllowed, isConfigured, hold } = view.restart
  return (
    <li>
      <p>
        Restarts for dead applications are <b>{isAllowed ? 'allowed' : 'off'}</b>
        {isConfigured && ' in the configuration'}.
      </p>
      {hold && (
        <p class="dim">
          The guest would not be restarted {isAllowed ? 'now' : 'anyway'}. {hold.sentence}
        </p>
      )}
      {!isConfigured && (
        <ActionButton isLinkStyle action={toAction(view, { do: 'allow-restart', isAllowed: !isAllowed })} />
      )}
    </li>
  )
}

/** The API refuses the same checks, but in the words of its schema. */
function explainMistake(check: PortCheck & { readonly name?: string }): string | undefined {
  const { port, path, name } = check
  if (!Number.isInteger(port) || port < 1 || port > 65_535) return 'The port must be a number from 1 to 65535.'
  if (!APPLICATION_PATH.pattern.test(path)) return `${capitalize(APPLICATION_PATH.message)}.`
  if (name !== undefined && !APPLICATION_NAME.pattern.test(name))
    return 'The name must be one line of at most 60 characters.'
  const reason = explainForbiddenPort(check)
  return reason && `The watchdog does not probe this, because ${reason}.`
}

function AddForm({ view }: Props) {
  const [protocol, setProtocol] = useState<(typeof PROTOCOL_OPTIONS)[number][0]>('http')
  const [port, setPort] = useState('')
  const [path, setPath] = useState('')
  const [name, setName] = useState('')
  const [mistake, setMistake] = useState<string>()
  const hasPath = protocol.startsWith('http')
  const chooseProtocol = (chosen: typeof protocol) => {
    setProtocol(chosen)
    if (chosen === 'dns' && port === '') setPort(DNS_PORT)
    if (protocol === 'dns' && port === DNS_PORT) setPort('')
  }
  const propose = (event: Event) => {
    event.preventDefault()
    const check = {
      protocol,
      port: Number(port),
      path: (hasPath && path.trim()) || '/',
      name: name.trim() || undefined,
    }
    const found = explainMistake(check)
    setMistake(found)
    if (found === undefined) proposeAction(toAction(view, { do: 'add', ...check }))
  }
  return (
    <li>
      <details>
        <summary>Add a port or path</summary>
        <form class="stack" onSubmit={propose}>
          <div class="filters">
            <SelectField<typeof protocol>
              label="Protocol"
              value={protocol}
              options={PROTOCOL_OPTIONS}
              onChange={chooseProtocol}
            />
            <TextField label="Port" required value={port} onChange={setPort} />
            {hasPath && <TextField label="Path" placeholder="/" value={path} onChange={setPath} />}
            <TextField label="Name (optional)" value={name} onChange={setName} />
          </div>
          <div role="alert">{mistake && <Note tone="warning">{mistake}</Note>}</div>
          <button type="submit" aria-haspopup="dialog">
            Add
          </button>
        </form>
      </details>
    </li>
  )
}
