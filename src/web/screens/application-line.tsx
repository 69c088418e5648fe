import { useState } from 'preact/hooks'
import type { ApplicationAction } from '../../api/page.ts'
import type { ApplicationRow, GuestApplicationRows } from '../../api/page-applications.ts'
import { DOWN_AFTER_CHOICES_MS, formatDownAfter, isOffByHabit } from '../../api/text/down-after.ts'
import { ActionButton, shouldShowActionButtons, startAction } from '../actions/button.tsx'
import { formatApproximateAge } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { TextField } from '../parts/fields.tsx'
import { DailyAvailabilityBar, formatAvailability } from '../parts/history-bar.tsx'
import { Icon } from '../parts/icon.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { Badge } from '../parts/tone.tsx'

type Props = { view: GuestApplicationRows; application: ApplicationRow }

const STATE_BADGES = {
  up: ['ok', 'up'],
  failing: ['warning', 'failing'],
  off: ['unknown', 'off'],
  down: ['critical', 'down'],
  unknown: ['unknown', 'unknown'],
  learning: ['info', 'new'],
  ignored: ['unknown', 'not watched'],
} as const

/** The outlook says whether the others ring or only warn. */
const ORIGIN_LABELS: Partial<Record<ApplicationRow['origin'], string>> = {
  added: 'added',
  configured: 'set in the configuration',
}

const LIMIT_NOTES = {
  port: 'only the port is watched',
  redirect: 'only a redirect is watched',
  login: 'only a login prompt is watched',
} as const

export function toAction(
  view: GuestApplicationRows,
  choice: ApplicationAction['choice'],
  name = view.title,
): ApplicationAction {
  return { order: 'choose-application', cluster: view.cluster, guest: view.guest, name, choice }
}

/** One application, which unfolds to show its last probe and its choices. A guest's own screen omits `guestLabel`. */
export function ApplicationLine({ view, application, guestLabel }: Props & { guestLabel?: string }) {
  const { id, title, state, choice, availability, outlook } = application
  const [isOpen, setOpen] = useState(false)
  const [tone, stateLabel] = STATE_BADGES[isOffByHabit(application) ? 'off' : state]
  const isIgnored = state === 'ignored'
  return (
    <li class="application">
      <div class="application-title">
        <ApplicationName {...application} />
        {guestLabel && (
          <a class="name dim" href={linkTo('guest', `${view.cluster}/${view.guest}`)}>
            {guestLabel}
          </a>
        )}
      </div>
      <Badge tone={tone}>{stateLabel}</Badge>
      <p class="application-notes dim">{describeNotes(application)}</p>
      <div class="application-days dim">
        {availability && <DailyAvailabilityBar {...availability} />}
        <span class="wide">{availability?.ratio !== undefined && formatAvailability(availability.ratio)}</span>
      </div>
      <div class="application-outlook">
        <span class={outlook.rings ? undefined : 'dim'} title={outlook.sentence}>
          {outlook.rings && <Icon name="bell" />} {outlook.label}
        </span>
        {(isIgnored || choice !== 'ring') && (
          <ActionButton isLinkStyle action={toAction(view, { do: isIgnored ? 'watch' : 'confirm', id }, title)} />
        )}
      </div>
      <button
        type="button"
        class="quiet"
        aria-label={`Details of ${title}`}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        <Icon name="chevron" />
      </button>
      {isOpen && <ApplicationDetails view={view} application={application} />}
    </li>
  )
}

function ApplicationName({ name, title, url }: ApplicationRow) {
  if (url === undefined) return <b>{name ?? title}</b>
  return (
    <a class="name" href={url} target="_blank" rel="noreferrer">
      {name ?? title} <Icon name="external" />
    </a>
  )
}

function describeNotes({ state, downSince, downAfterMs, protocol, watchesOnly }: ApplicationRow): string {
  if (state === 'ignored') return ''
  const limit = protocol === 'tcp' ? 'port' : watchesOnly
  return joinWithDots(
    downSince && `down for ${formatApproximateAge(Date.parse(downSince))}`,
    limit && LIMIT_NOTES[limit],
    downAfterMs !== undefined && `may be off for ${formatDownAfter(downAfterMs)}`,
  )
}

function ApplicationDetails({ view, application }: Props) {
  const { title, state, origin, isEssential, detail, outlook } = application
  const isEditable = origin !== 'configured' && shouldShowActionButtons()
  return (
    <div class="application-details tight">
      <p class="dim">
        {joinWithDots(title, ORIGIN_LABELS[origin], isEssential && 'essential', detail !== outlook.sentence && detail)}
      </p>
      <p>
        <InlineText text={outlook.sentence} />
      </p>
      {application.watchesOnly && (
        <p>A proxy responds like this while everything behind it is dead. Add a path that reaches the application.</p>
      )}
      {isEditable && state !== 'learning' && <RenameForm key={title} view={view} application={application} />}
      {isEditable && (
        <div class="row actions">
          {listChoices(application).map((choice) => (
            <ActionButton key={JSON.stringify(choice)} isLinkStyle action={toAction(view, choice, title)} />
          ))}
        </div>
      )}
    </div>
  )
}

function listChoices(application: ApplicationRow): ApplicationAction['choice'][] {
  const { id, state, origin, isEssential, isDownAfterConfigured, isUnanswered } = application
  const deletion = origin === 'added' ? [{ do: 'delete', id } as const] : []
  if (state === 'ignored') return deletion
  const times = isDownAfterConfigured || state === 'learning' ? [] : [undefined, ...DOWN_AFTER_CHOICES_MS]
  return [
    ...times
      .filter((time) => time !== application.downAfterMs)
      .map((downAfterMs) => ({ do: 'set-down-after', id, downAfterMs }) as const),
    ...(state === 'learning' ? [] : [{ do: 'mark-essential', id, isEssential: !isEssential } as const]),
    ...(origin === 'confirmed' || isUnanswered ? [{ do: 'unconfirm', id } as const] : []),
    { do: 'stop-watching', id },
    ...deletion,
  ]
}

function RenameForm({ view, application }: Props) {
  const [name, setName] = useState(application.name ?? '')
  const rename = (event: Event) => {
    event.preventDefault()
    startAction(toAction(view, { do: 'rename', id: application.id, name: name.trim() || undefined }, application.title))
  }
  return (
    <form onSubmit={rename}>
      <TextField label="Name" value={name} onChange={setName} />
      <button type="submit">Rename</button>
    </form>
  )
}
