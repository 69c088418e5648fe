import type { ClusterNode } from '../../world/index.ts'

/**
 * Converts simulated time to the nodes' wall-clock time. By default the nodes' clocks run at real speed, even if the
 * simulation is accelerated. For example, at 60 times real speed, a simulated minute takes one second on a node's
 * clock.
 */
export class NodeWallClock {
  readonly #startMs: number
  readonly #labStartMs: number
  readonly #scale: number

  constructor(startMs: number, labStartMs: number, scale: number) {
    this.#startMs = startMs
    this.#labStartMs = labStartMs
    this.#scale = scale
  }

  /** Converts a simulated time to Unix milliseconds, including the clock skew of `node` if it is given. */
  toUnixMs(labMs: number, node?: ClusterNode): number {
    return this.#startMs + (labMs - this.#labStartMs) / this.#scale + (node?.clockSkewMs ?? 0)
  }

  /** Converts Unix milliseconds to a simulated time. */
  toLabMs(wallMs: number): number {
    return this.#labStartMs + (wallMs - this.#startMs) * this.#scale
  }

  /** Converts a simulated time to whole Unix seconds. */
  toUnixSeconds(labMs: number, node?: ClusterNode): number {
    return Math.floor(this.toUnixMs(labMs, node) / 1000)
  }

  /** Converts a simulated duration to whole wall-clock seconds. */
  toDurationSeconds(labMs: number): number {
    return Math.max(0, Math.floor(labMs / this.#scale / 1000))
  }

  /** Formats a time like `Fri Nov 20 18:47:16 2026`. */
  formatCtime(labMs: number, node?: ClusterNode): string {
    const date = new Date(this.toUnixMs(labMs, node))
    const day = DAYS[date.getUTCDay()]
    return `${day} ${formatMonthAndDay(date)} ${formatTimeOfDay(date)} ${date.getUTCFullYear()}`
  }

  /** Formats a time like `Nov 20 18:47:14`. */
  formatSyslog(labMs: number, node: ClusterNode): string {
    const date = new Date(this.toUnixMs(labMs, node))
    return `${formatMonthAndDay(date)} ${formatTimeOfDay(date)}`
  }
}

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat']
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

function formatMonthAndDay(date: Date): string {
  return `${MONTHS[date.getUTCMonth()]} ${padTwoDigits(date.getUTCDate())}`
}

function formatTimeOfDay(date: Date): string {
  return [date.getUTCHours(), date.getUTCMinutes(), date.getUTCSeconds()].map(padTwoDigits).join(':')
}

function padTwoDigits(value: number): string {
  return `${value}`.padStart(2, '0')
}
