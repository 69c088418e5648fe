import type { HeartbeatReport } from '../../ports/heartbeat.ts'

/** Formats the report as a status line, such as `pve-watch: healthy`. If unhealthy, one line per problem follows. */
export function formatHeartbeatText({ isHealthy, reasons, sender }: HeartbeatReport): string {
  if (isHealthy) return `${oneLine(sender)}: healthy`
  return [`${oneLine(sender)}: not healthy`, ...reasons.map((reason) => `- ${oneLine(reason)}`)].join('\n')
}

/** Formats the report as a single line for use in a query string. */
export function formatHeartbeatLine({ isHealthy, reasons, sender }: HeartbeatReport): string {
  return oneLine(isHealthy ? `${sender}: healthy` : `${sender}: ${reasons.join(' ') || 'not healthy'}`)
}

/** Truncates the text to `max` bytes of UTF-8 without splitting a character. Truncated text ends with an ellipsis. */
export function truncateUtf8(text: string, max: number): string {
  const wellFormed = text.toWellFormed()
  if (Buffer.byteLength(wellFormed) <= max) return wellFormed
  const ellipsis = '…'
  const availableBytes = Math.max(0, max - Buffer.byteLength(ellipsis))
  // Slicing the bytes may split the last character. The fragment decodes to U+FFFD, which is then removed.
  const truncated = Buffer.from(wellFormed)
    .subarray(0, availableBytes)
    .toString('utf8')
    .replace(/\uFFFD+$/, '')
  return availableBytes === 0 ? '' : `${truncated}${ellipsis}`
}

function oneLine(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ').trim()
}
