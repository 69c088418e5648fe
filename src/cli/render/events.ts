import type { Event } from '../../api/events.ts'
import { formatClockTime, formatLocalTime } from '../../api/text/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { SEVERITY_STYLE, sanitizeLine } from '../text/paint.ts'

/** The minimum terminal width at which an event's message fits next to its time, severity and code. */
const MIN_WIDE_LAYOUT_COLUMNS = 110

/**
 * Formats an event as `2025-03-01 12:00:00 critical host-down MESSAGE`, or on a narrow terminal as `03-01 12:00
 * critical: MESSAGE (host-down)`.
 */
export function eventLine(event: Event, { paint, columns }: Canvas, form: 'dated' | 'clock' = 'dated'): string {
  const { at, severity, code, sentence } = event
  const style = SEVERITY_STYLE[severity]
  const time = form === 'dated' ? formatLocalTime(at) : formatClockTime(at)
  if (columns === 0 || columns >= MIN_WIDE_LAYOUT_COLUMNS) {
    const prefixColumns = [time, severity.padEnd(8), code.padEnd(20)]
    const paintedColumns = [paint('dim', time), paint(style, severity.padEnd(8)), paint('dim', code.padEnd(20))]
    const indent = ' '.repeat(prefixColumns.join('  ').length + 2)
    return wrap([...paintedColumns, sanitizeLine(sentence)].join('  '), columns, indent)
  }
  const shortTimestamp = form === 'dated' ? time.slice(5, 16) : time
  const severityPrefix = severity === 'warning' || severity === 'critical' ? `${paint(style, `${severity}:`)} ` : ''
  const text = `${paint('dim', shortTimestamp)}  ${severityPrefix}${sanitizeLine(sentence)} ${paint('dim', `(${code})`)}`
  return wrap(text, columns, ' '.repeat(shortTimestamp.length + 2))
}
