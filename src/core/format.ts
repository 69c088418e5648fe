/** This file formats durations and lists for messages. */

/** Formats a duration in milliseconds, such as `1 min 35 s` for 95000 or `10 min` for 600000. */
export function formatDurationText(ms: number): string {
  // Timeouts can be as short as 100 ms, and must not be displayed as 0 s.
  if (ms >= 100 && ms < 500) return `${Math.round(ms)} ms`
  const seconds = Math.max(0, Math.round(ms / 1000))
  if (seconds < 60) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return seconds % 60 === 0 ? `${minutes} min` : `${minutes} min ${seconds % 60} s`
  const hours = Math.floor(minutes / 60)
  if (hours < 48) return minutes % 60 === 0 ? `${hours} h` : `${hours} h ${minutes % 60} min`
  return `${Math.floor(hours / 24)} d ${hours % 24} h`
}

/** Joins words as in `a, b and c`. */
export function formatList(items: readonly string[], conjunction = 'and'): string {
  if (items.length < 2) return items.join('')
  return `${items.slice(0, -1).join(', ')} ${conjunction} ${items[items.length - 1]}`
}

/** Joins items as `a, b and c`. Of more than `max` items, it names the first `shown`, as in `a, b and 3 more`. */
export function formatShortList(items: readonly string[], max = 5, shown = max, conjunction?: string): string {
  return formatList(
    items.length > max ? [...items.slice(0, shown), `${items.length - shown} more`] : items,
    conjunction,
  )
}

/** Joins up to six names, or five and the number of the others. */
export const formatTruncatedList = (names: readonly string[]) => formatShortList(names, 6, 5)

/** Joins items as `a, b, c`, or as `a, b and 3 more` if there are more than `max`. */
export function formatCommaList(items: readonly string[], max: number): string {
  return items.length > max ? formatShortList(items, max) : items.join(', ')
}

/** Keeps the first `max` lines, and replaces any others with a line such as `and 3 more`. */
export function limitLines<Line>(lines: readonly Line[], max: number): readonly (Line | string)[] {
  return lines.length > max ? [...lines.slice(0, max), `and ${lines.length - max} more`] : lines
}

/**
 * Returns the display name of a guest, such as `web1 (100)`, or `guest (100)` if it has none. Its ID, in `guest` or
 * `id`, may be a resource ID such as `qemu/100` or an HA service ID such as `vm:100`.
 */
export function formatGuestName(item: { name: string; id: string } | { name: string; guest: string }): string {
  const id = 'id' in item ? item.id : item.guest
  const vmid = id.replace(/^.*[/:]/, '')
  return `${hasName(item.name, id) ? item.name : 'guest'} (${vmid})`
}

const hasName = (name: string, id: string) => !['', id.replace(/^.*[/:]/, ''), id].includes(name)

/** Returns a phrase such as `guest pihole (105) on pve1`. */
export function formatGuestOnNode(guest: { name: string; id: string }, node: string): string {
  return `${hasName(guest.name, guest.id) ? 'guest ' : ''}${formatGuestName(guest)} on ${node}`
}

/** Replaces guest IDs such as `qemu/100` in a text with names such as `web1 (100)`. Unknown IDs are kept. */
export function withGuestTitles(text: string, guests: readonly { guest: string; name: string }[]): string {
  return text.replace(/\b(?:qemu|lxc)\/\d+/g, (id) => {
    const known = guests.find(({ guest }) => guest === id)
    return known === undefined ? id : formatGuestName(known)
  })
}

export const describeUnknownHost = (name: string) => `There is no host named ${name}.`

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** Removes the final full stop, so that a sentence can be embedded in another. */
export function stripFinalPeriod(sentence: string): string {
  return sentence.replace(/\.+$/, '')
}

/** Formats an amount with its noun, such as `1 round` or `3 rounds`. */
export function formatCount(amount: number, singular: string, plural = `${singular}s`): string {
  return `${amount} ${amount === 1 ? singular : plural}`
}

/** Formats a command that needs root. On a machine without sudo, its owner already works as root, or in our image. */
export function formatRootCommand(command: string, lacksSudo: boolean | undefined): string {
  return lacksSudo ? command : `sudo ${command}`
}

export const withoutDurations = (text: string) => text.replace(/ \d+ (?:ms|s|min|h)\b/g, '')
export const withoutFigures = (text: string) => withoutDurations(text).replace(/[\d.]+/g, '')

/** Returns ` in cluster NAME`, or nothing on a site that has only one node. */
export function formatClusterSuffix(cluster: string, onlyNode: string | undefined): string {
  return onlyNode === undefined ? ` in cluster ${cluster}` : ''
}
