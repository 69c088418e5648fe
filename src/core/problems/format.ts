import { formatDurationText, formatList } from '../format.ts'

const MINUTE_MS = 60_000
const MAX_NAMES = 5

/** Returns a sentence such as `Power-cycling it (1 of 5), back in about 12 min.` */
export function formatProgressText(activity: string, dueLabel?: string, inMs?: number): string {
  if (dueLabel === undefined || inMs === undefined) return `${activity}.`
  return `${activity}${dueLabel === 'ends' ? '. This ends' : `, ${dueLabel}`} in about ${formatRoundedDuration(inMs)}.`
}

/** Formats a duration rounded to whole minutes, with a minimum of one minute. */
export function formatRoundedDuration(ms: number): string {
  return formatDurationText(Math.max(1, Math.round(ms / MINUTE_MS)) * MINUTE_MS)
}

/** Joins names as `a, b and c`, or as `a, b, c, d and 3 more` if there are many. */
export function formatNameList(names: readonly string[]): string {
  if (names.length <= MAX_NAMES) return formatList(names)
  return `${names.slice(0, MAX_NAMES - 1).join(', ')} and ${names.length - MAX_NAMES + 1} more`
}

/** Returns a clause such as `pve1 is down` or `pve1 and pve2 are down`. */
export function formatNamesWithState(names: readonly string[], state: string): string {
  return `${formatNameList(names)} ${names.length === 1 ? 'is' : 'are'} ${state}`
}

/** Rewrites `web1 (qemu/100)` as `web1 (100)`. Alerts stored by older versions use the longer form. */
export function withShortGuestNames(text: string): string {
  return text.replace(/ \((?:qemu|lxc)\/(\d+)\)/g, ' ($1)')
}

/**
 * Removes the phrase `in cluster NAME` for the given cluster. The phrase is redundant if the site has only one cluster.
 */
export function stripClusterName(text: string, cluster: string): string {
  return text.replace(/ in cluster ([\w.-]*\w)/g, (match, name) => (name === cluster ? '' : match))
}

const PROGRAM_PATTERN =
  /proxmox-watchdog|qm|pct|pve[a-z]+|ha-manager|corosync-cfgtool|ceph|zpool|(?:system|journal|smart)ctl/
const ARGUMENT_PATTERN = /(?!(?:to|or|and|for|on (?:the|these|a|each))\b)[\w/:.=-]*\w/
const COMMAND_PATTERN = new RegExp(`(?<=\\b[Rr]un )(?:${PROGRAM_PATTERN.source})(?: ${ARGUMENT_PATTERN.source})+`, 'g')

/** Adds backticks around the command in advice such as `run qm resume 103`. */
export function wrapCommandsInBackticks(text: string): string {
  return text.replace(COMMAND_PATTERN, '`$&`')
}

const PAST_TENSE_FORMS: Readonly<Record<string, string>> = {
  'will lose quorum if one more vote is lost': 'was one vote away from losing quorum',
  'is down but should be running': 'was down',
  'reports a warning': 'reported a warning',
  'reports an error': 'reported an error',
  is: 'was',
  are: 'were',
  has: 'had',
  cannot: 'could not',
}
const PRESENT_TENSE_PATTERN = new RegExp(`(?<= )(?:${Object.keys(PAST_TENSE_FORMS).join('|')})(?= |$)`)

/** Turns the summary of a built-in alert, such as `pve1 is offline`, into the past tense. */
export function toPastTense(summary: string): string {
  return summary.replace(PRESENT_TENSE_PATTERN, (match) => PAST_TENSE_FORMS[match] ?? match)
}

/** Removes `title` from the beginning of `text`, so that a message does not repeat its title. */
export function stripTitlePrefix(text: string, title: string): string {
  const isRepeated = text.startsWith(title) && /^(?:[:.] |\.?$)/.test(text.slice(title.length))
  return isRepeated ? text.slice(title.length + 2) : text
}

/** Matches a guest and the optional node and time that follow it, as in `web (100) on pve1 (to nas, 02:10)`. */
const GUEST_PATTERN = /(\S+ \(\d+\))(?: on [\w.-]*\w)?(?: \((to [^,)]+), [^)]*\))?/

/** Merges texts that are identical except for the guest name into one text that lists all the guests. */
export function mergeGuestTexts(texts: readonly string[]): readonly string[] {
  const groups = Map.groupBy(new Set(texts), (text) => text.replace(GUEST_PATTERN, '$2'))
  return [...groups.values()].map(([first = '', ...others]) => {
    if (others.length === 0) return first
    const guests = formatList([first, ...others].flatMap((text) => GUEST_PATTERN.exec(text)?.[1] ?? []))
    return first.replace(GUEST_PATTERN, (_all, _guest, target, offset) =>
      [offset === 0 ? 'Each of' : [], guests, target ?? []].flat().join(' '),
    )
  })
}
