import type { Arrival } from '../../../problems/audience.ts'
import { MINUTE_MS } from '../../site.ts'
import { isRing } from '../arrivals.ts'
import { type Finding, nameRule } from '../findings.ts'
import { lengthOf, listOutages } from '../guest-history.ts'
import { DUSK_MS, type Night } from '../night.ts'
import { NEIGHBOUR, SUBJECT } from '../traits.ts'
import { word } from '../wording.ts'
import type { GuestStory } from './stories.ts'

// A table has one line for each story: `NAME | POSTS | ACTIONS | DOWNTIME`, and then `| BREAKS KINDS` if it has findings.

const SEPARATOR = ' | '
const BREAKS = 'BREAKS '

const toMinute = (atMs: number) => Math.floor((atMs - DUSK_MS) / MINUTE_MS)
const join = (items: readonly string[]) => items.join(', ') || '-'

/** A post is named by its first alert, so that rewording a message does not change the table. */
function describePost(post: Arrival): string {
  const { isSilent, status, alerts, title } = post.message
  const loudness = isRing(post) ? 'RING' : isSilent ? 'silent' : 'sound'
  const alert = alerts[0]?.labels.alertname?.replace(/^(?:Pve|Proxmox)/, '') ?? post.message.kind
  const guests = [SUBJECT, NEIGHBOUR].filter((name) => word(name).test(title))
  const about = guests.includes(NEIGHBOUR) ? ` (${guests.join(' and ')})` : ''
  return `${toMinute(post.atMs)} ${loudness} ${status === 'resolved' ? 'end of ' : ''}${alert}${about}`
}

function describeDowntime({ guestRecord }: Night): string {
  const outages = guestRecord.guests.filter(({ name }) => name === SUBJECT).flatMap(listOutages)
  const minutes = outages.map((outage) => `${Math.round(lengthOf(outage) / MINUTE_MS)}${outage.isOver ? '' : '+'}`)
  return minutes.length === 0 ? 'never down' : `down ${minutes.join(', ')}`
}

export function formatRow(night: Night): string {
  const posts = night.arrivals.filter(({ channel, how }) => channel === 'ntfy' && how === 'post').map(describePost)
  const actions = night.requests.map(
    ({ atMs, request }) => `${toMinute(atMs)} ${/\/status\/(\w+)/.exec(request)?.[1] ?? request}`,
  )
  const kinds = [...new Set(night.findings.map(({ kind }) => kind))].toSorted()
  const breaks = kinds.length === 0 ? [] : [`${BREAKS}${kinds.join(', ')}`]
  return [join(posts), join(actions), describeDowntime(night), ...breaks].join(SEPARATOR)
}

export const listBrokenKinds = (row = '') => (row.split(BREAKS)[1]?.split(', ') ?? []) as Finding['kind'][]

/** Returns the row of each story by its name. */
export function parseTable(text: string): Map<string, string> {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'))
  return new Map(
    lines.map((line) => {
      const [name = '', ...cells] = line.split(SEPARATOR)
      return [name, cells.join(SEPARATOR)]
    }),
  )
}

export function formatTable(stories: readonly GuestStory[], rows: ReadonlyMap<string, string>): string {
  const played = stories.filter(({ name }) => rows.has(name))
  const failing = played.filter(({ name }) => listBrokenKinds(rows.get(name)).length > 0)
  const heading = [
    'docs/internals/testing.md explains this table. Its numbers are minutes, counted from the first event.',
    'Story | posts on the phone | actions of the watchdog | each outage of the subject | known failures',
    '',
    `${failing.length} of ${played.length} stories are known failures. Each kind has its count and its shortest story:`,
    ...summarizeFailures(failing, rows),
  ]
  const lines = played.map(({ name }) => `${name}${SEPARATOR}${rows.get(name)}`)
  return `${[...heading.map((line) => `# ${line}`.trim()), '', ...lines].join('\n')}\n`
}

function summarizeFailures(stories: readonly GuestStory[], rows: ReadonlyMap<string, string>): string[] {
  const lastMinute = ({ story }: GuestStory) => story.episodes.at(-1)?.[0] ?? 0
  const shortestFirst = stories.toSorted(
    (a, b) => a.story.episodes.length - b.story.episodes.length || lastMinute(a) - lastMinute(b),
  )
  const failures = shortestFirst.flatMap(({ name }) => listBrokenKinds(rows.get(name)).map((kind) => ({ kind, name })))
  return [...Map.groupBy(failures, ({ kind }) => `${nameRule(kind)}, ${kind}`)]
    .toSorted(([a], [b]) => a.localeCompare(b, 'en'))
    .map(([kind, all]) => `${`${all.length}`.padStart(5)}  ${kind.padEnd(36)} ${all[0]?.name}`)
}
