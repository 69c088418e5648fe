import type { HeartbeatReport } from '../../ports/heartbeat.ts'

/** Formats the report as `pve-watch: healthy`, or with one line for each problem. */
export function reportText({ well, reasons, sender }: HeartbeatReport): string {
  if (well) return `${oneLine(sender)}: healthy`
  return [`${oneLine(sender)}: not healthy`, ...reasons.map((reason) => `- ${oneLine(reason)}`)].join('\n')
}

/** Formats the report as a single line for use in a query string. */
export function reportLine({ well, reasons, sender }: HeartbeatReport): string {
  return oneLine(well ? `${sender}: healthy` : `${sender}: ${reasons.join(' ') || 'not healthy'}`)
}

/** Truncates the text to `max` bytes of UTF-8 at a character boundary, and ends truncated text with an ellipsis. */
export function truncateUtf8(text: string, max: number): string {
  const whole = text.toWellFormed()
  if (Buffer.byteLength(whole) <= max) return whole
  const ellipsis = '…'
  const left = Math.max(0, max - Buffer.byteLength(ellipsis))
  // A partial character at the end decodes to U+FFFD.
  const cut = Buffer.from(whole)
    .subarray(0, left)
    .toString('utf8')
    .replace(/\uFFFD+$/, '')
  return left === 0 ? '' : `${cut}${ellipsis}`
}

function oneLine(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ').trim()
}
