import type { BuiltInAlertName } from '../alert-catalog/names.ts'
import { type AlertText, formatAlertText } from '../alert-catalog/text.ts'
import { capitalize, formatDurationText, formatShortList } from '../format.ts'
import { MINUTE_MS } from '../time.ts'
import { forEachGuest, mapStrings, type Words } from '../words.ts'
import type { ProblemAlert } from './types.ts'

/** Returns a sentence such as `Power-cycling it (1 of 5), back in about 12 min.` */
export function formatProgressText(activity: string, dueLabel?: string, inMs?: number): string {
  if (dueLabel === undefined || inMs === undefined) return `${activity}.`
  return `${activity}${dueLabel === 'ends' ? '. This ends' : `, ${dueLabel}`} in about ${formatRoundedDuration(inMs)}.`
}

/** Formats a duration rounded to whole minutes, with a minimum of one minute. */
export function formatRoundedDuration(ms: number): string {
  return formatDurationText(Math.max(1, Math.round(ms / MINUTE_MS)) * MINUTE_MS)
}

/** A message counts the guests or hosts of a longer list. */
export const MAX_NAMES = 5

/** Joins names as `a, b and c`, or as `a, b, c, d and 3 more` if there are many. */
export const formatNameList = (names: readonly string[]) => formatShortList(names, MAX_NAMES, MAX_NAMES - 1)

export function listNodeLabels(alerts: readonly ProblemAlert[]): readonly string[] {
  return alerts.flatMap(({ labels }) => labels.node ?? []).sort()
}

/** Returns a clause such as `pve1 is down` or `pve1 and pve2 are down`. */
export function formatNamesWithState(names: readonly string[], state: string): string {
  return `${formatNameList(names)} ${names.length === 1 ? 'is' : 'are'} ${state}`
}

/**
 * Removes the phrase `in cluster NAME` for the given cluster. The phrase is redundant if the site has only one cluster.
 */
export function stripClusterName(text: string, cluster: string): string {
  return text.replace(/ in cluster ([\w.-]*\w)/g, (match, name) => (name === cluster ? '' : match))
}

const PAST_SUMMARIES: Readonly<Partial<Record<BuiltInAlertName, (alert: ProblemAlert) => string>>> = {
  PveGuestDown: ({ labels, guestTitle = labels.guest }) => `${guestTitle} was down`,
  PveGuestStuck: ({ labels, guestTitle = labels.guest }) => `${guestTitle} showed no sign of life`,
  PveGuestLeftDown: ({ labels, guestTitle = labels.guest }) => `${guestTitle} was down`,
  PveGuestFrozen: ({ labels, guestTitle = labels.guest }) => `${guestTitle} was frozen`,
}

/** Returns the summary of an alert for the list of what happened during a problem. */
export function formatPastSummary(alert: ProblemAlert): string {
  const { name, summary, status } = alert
  return (name && PAST_SUMMARIES[name]?.(alert)) ?? (status === 'resolved' ? `${summary} (resolved)` : summary)
}

export function formatStorageName({ storage, node }: { storage?: string; node?: string }): string {
  return `Storage ${storage}${node === undefined ? '' : ` on ${node}`}`
}

const MAX_TITLE_LENGTH = 120

/** Lays a text out as a title and one line for each other sentence. There is no title if the first sentence is long. */
export function splitTitle(text: string): { readonly title?: string; readonly lines: readonly string[] } {
  const [, first, rest = ''] = /^(.+?)\.(?: (.*))?$/s.exec(text) ?? []
  const lines = rest.split(/(?<=\.) /).filter((line) => line !== '')
  return (first?.length ?? 0) > MAX_TITLE_LENGTH ? { lines: [`${first}.`, ...lines] } : { title: first, lines }
}

/** The words that can follow a colon. Any other may be a name, which keeps its case. */
const OPENING_WORD_PATTERN = /^(?:an?|the|its?|no|there|they|this) /

/** Removes `title` from the beginning of `text`, so that a message does not repeat its title. */
export function stripTitlePrefix<Text extends Words>(text: Text, title: string): Text | string {
  const strip = (opening: string) => {
    const isRepeated = opening.startsWith(title) && /^(?:[:.] |\.?$)/.test(opening.slice(title.length))
    return isRepeated ? opening.slice(title.length + 2).replace(OPENING_WORD_PATTERN, capitalize) : opening
  }
  return mapStrings(text, (part, index) => (index === 0 ? strip(part) : part)) as Text | string
}

const getVmid = ({ labels }: ProblemAlert) => Number(labels.guest?.split('/').at(-1) ?? 0)

/** A text, and the alerts that it stands for. */
export type SharedText = { readonly text: AlertText; readonly alerts: readonly ProblemAlert[] }

/** Returns the alerts' texts. Those that differ only in their guest become one that lists the guests by VMID. */
export function mergeGuestTexts(all: readonly ProblemAlert[]): readonly SharedText[] {
  return [...Map.groupBy(all, (alert) => formatAlertText(wordForGuests(alert, ''))).values()].flatMap((alerts) => {
    const guests = listGuestTitles(alerts.toSorted((a, b) => getVmid(a) - getVmid(b)))
    return alerts.slice(0, 1).map((first) => ({
      alerts,
      text: guests.length > 1 ? wordForGuests(first, formatNameList(guests)) : getTextOrSummary(first),
    }))
  })
}

export const hasText = ({ text }: Pick<ProblemAlert, 'text'>) => formatAlertText(text) !== ''

const getTextOrSummary = (alert: ProblemAlert): AlertText =>
  hasText(alert) ? alert.text : { finding: `${alert.summary}.` }

function wordForGuests(alert: ProblemAlert, guests: string): AlertText {
  const text = getTextOrSummary(alert)
  return alert.guestTitle ? { ...text, finding: forEachGuest(text.sharedFinding ?? text.finding, guests) } : text
}

export function listGuestTitles(alerts: readonly Pick<ProblemAlert, 'guestTitle'>[]): readonly string[] {
  return [...new Set(alerts.flatMap(({ guestTitle }) => guestTitle ?? []))]
}

/** Names what each alert is about: its guest, or else its outlet, device or node. */
export function listSubjectTitles(alerts: readonly ProblemAlert[]): readonly string[] {
  const titles = alerts.map(({ guestTitle, labels: { vmid, guest = vmid, device, outlet, node } }) => {
    const part = outlet === undefined ? device : `${device}/${outlet}`
    return guestTitle ?? guest ?? part ?? node
  })
  return [...new Set(titles)].filter((title) => title !== undefined)
}
