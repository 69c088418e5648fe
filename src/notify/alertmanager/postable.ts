import type { Labels } from '../../core/alert-catalog/types.ts'
import { withOccurrence } from '../../core/alerts/delivery/states.ts'
import { fingerprintOf } from '../../core/alerts/fingerprint.ts'
import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { webAddress } from '../links.ts'
import { cut, isMoment, oneLine, times } from '../wording.ts'

/** `postableAlert` of Alertmanager's API v2 (api/v2/openapi.yaml). */
export type Postable = {
  readonly labels: Labels
  readonly annotations: Labels
  readonly startsAt: string
  readonly endsAt: string
  readonly generatorURL?: string
}

/**
 * Something that is over when it is sent, as Alertmanager has no word for that: an alert that ends by itself, later than the
 * next look at its group (`group_interval`, 5 min where nothing else is said).
 */
const NOTICE_MS = 900_000
const MAX_PLAIN = 200
/** A clock that is merely not quite right. */
const AHEAD_MS = 30_000

export type PostOptions = {
  /** By the clock of the server that it goes to. */
  readonly nowMs: number
  /** How long a firing alert fires for if it is not pushed again. */
  readonly firingForMs: number
  /** Only what cannot be refused: no address, one annotation. */
  readonly plain: boolean
}

/** All alerts of a message. A drill and a test are one alert each, by which they are known when they come back. */
export function postables(message: Message, options: PostOptions): readonly Postable[] {
  const { kind, key, severity } = message
  if (kind === 'drill')
    return [marked({ alertname: 'WatchdogDrill', drill_id: key, severity: 'drill' }, message, options)]
  if (kind === 'test') return [marked({ alertname: 'WatchdogTest', test_id: key, severity }, message, options)]
  return message.alerts.map((alert) => postable(alert, message, options))
}

/** By which one of them is found again. */
export function identityOf({ labels }: Postable): { readonly alertname: string; readonly fingerprint: string } {
  return { alertname: labels.alertname ?? '', fingerprint: fingerprintOf(labels) }
}

function marked(labels: Labels, { title, sender }: Message, { nowMs }: PostOptions): Postable {
  const summary = `${oneLine(title)} (from ${oneLine(sender)})`
  return { labels, annotations: { summary }, startsAt: iso(nowMs), endsAt: iso(nowMs + NOTICE_MS) }
}

function postable(alert: MessageAlert, message: Message, { nowMs, firingForMs, plain }: PostOptions): Postable {
  const { status, state } = alert
  const isOnce = state?.isMoment ?? status === 'notice'
  const begunMs = isMoment(alert.startsMs) ? alert.startsMs : nowMs
  const startsMs = begunMs > nowMs + AHEAD_MS ? nowMs : begunMs
  const forMs = state?.forMs ?? (isOnce ? NOTICE_MS : firingForMs)
  const fires = isOnce || status === 'firing'
  // An end before the beginning is refused, and one that lies ahead of Alertmanager's clock is no end.
  const endsMs = Math.max(startsMs, fires ? nowMs + forMs : Math.min(alert.endsMs ?? nowMs, nowMs))
  const address = plain ? undefined : (webAddress(alert.link) ?? webAddress(alert.pageUrl))
  const isLate = isOnce && status === 'resolved'
  const summary = isLate ? `${alert.summary} (${times(alert, message.timeZone)})` : alert.summary
  const labels = acceptable(alert.labels)
  return {
    labels: isOnce ? withOccurrence(labels, iso(begunMs)) : labels,
    annotations: plain ? { summary: cut(oneLine(summary), MAX_PLAIN) } : annotationsOf({ ...alert, summary }),
    startsAt: iso(startsMs),
    endsAt: iso(isMoment(endsMs) ? endsMs : nowMs),
    generatorURL: address,
  }
}

function annotationsOf({ annotations, summary, description, runbookUrl }: MessageAlert): Labels {
  return acceptable({
    ...annotations,
    summary,
    description,
    ...(runbookUrl === undefined ? {} : { runbook_url: runbookUrl }),
  })
}

function iso(ms: number): string {
  return new Date(ms).toISOString()
}

/**
 * Labels or annotations that every Alertmanager takes: names of letters, digits and underscores, as it was the rule until
 * 0.28 and is still the default of many; no empty values, which it would drop. What is in order already is passed exactly
 * as it is, so that an alert comes back with the fingerprint that it left with.
 */
export function acceptable(labels: Labels): Record<string, string> {
  const taken = new Map<string, string>()
  const valid = Object.entries(labels).filter(([, value]) => value !== '')
  for (const [name, value] of valid) if (isName(name)) taken.set(name, value)
  for (const [name, value] of valid) if (!isName(name)) taken.set(freeName(nameOf(name), taken), value)
  return Object.fromEntries(taken)
}

function isName(name: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name)
}

function nameOf(text: string): string {
  const name = text.replace(/[^A-Za-z0-9_]/g, '_')
  return isName(name) ? name : `_${name}`
}

/** Two names may become one: neither of their values may be lost. */
function freeName(name: string, taken: ReadonlyMap<string, string>): string {
  let free = name
  for (let count = 2; taken.has(free); count += 1) free = `${name}_${count}`
  return free
}
