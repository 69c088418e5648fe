import { type DestinationStream, type Logger, pino } from 'pino'
import type { Severity } from '../core/codes.ts'
import { escapeInvisible } from '../core/escape.ts'
import type { Event } from '../core/state/types.ts'

export type Log = Logger

const LOG_LEVEL_BY_SEVERITY: Record<Severity, 'debug' | 'info' | 'warn' | 'error'> = {
  debug: 'debug',
  info: 'info',
  warning: 'warn',
  critical: 'error',
}
const LEVEL_LABELS: Record<number, string> = {
  10: 'trace',
  20: 'debug',
  30: 'info',
  40: 'warn',
  50: 'ERROR',
  60: 'FATAL',
}
const LEVEL_COLOURS: Record<number, string> = { 20: '\x1b[2m', 40: '\x1b[33m', 50: '\x1b[31;1m', 60: '\x1b[31;1m' }

/**
 * Creates a logger that writes JSON lines, or readable lines on a terminal. It uses stdout, which supervisors capture.
 */
export function createLog(level: string, stream: NodeJS.WriteStream = process.stdout): Log {
  if (!stream.isTTY) return pino({ level, base: null }, { write: (line) => void stream.write(escapeInvisible(line)) })
  const colour = process.env.NO_COLOR === undefined || process.env.NO_COLOR === ''
  return pino({ level, base: null }, createPrettyStream(stream, colour))
}

/** Writes an event to the log at the level of its severity. */
export function logEvent(log: Log, event: Event): void {
  const { severity, at, sentence, ...fields } = event
  log[LOG_LEVEL_BY_SEVERITY[severity]](fields, sentence)
}

function createPrettyStream(stream: NodeJS.WriteStream, colour: boolean): DestinationStream {
  return {
    write(line: string): void {
      stream.write(`${formatPrettyLine(JSON.parse(line) as Record<string, unknown>, colour)}\n`)
    },
  }
}

export function formatPrettyLine(entry: Record<string, unknown>, colour: boolean): string {
  const { level, time, msg, err } = entry as { level: number; time: number; msg?: string; err?: { stack?: string } }
  const timestamp = new Date(time).toLocaleTimeString('en-GB')
  const levelLabel = (LEVEL_LABELS[level] ?? String(level)).padEnd(5)
  const colourCode = colour ? (LEVEL_COLOURS[level] ?? '') : ''
  const guards = Array.isArray(entry.guards) ? ` [${entry.guards.join(', ')}]` : ''
  const stack = err?.stack === undefined ? '' : `\n${err.stack}`
  return `${timestamp} ${colourCode}${levelLabel}${colourCode === '' ? '' : '\x1b[0m'} ${escapeInvisible(`${msg ?? ''}${guards}${stack}`)}`
}
