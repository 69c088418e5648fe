import { formatDurationText } from '../../core/format.ts'

export { formatCount, formatDurationText } from '../../core/format.ts'

/** Formats the time until a deadline as `in 5 min`, or as `overdue by 5 min` if the deadline has passed. */
export function formatTimeUntil(inMs: number): string {
  return inMs < -1000 ? `overdue by ${formatDurationText(-inMs)}` : `in ${formatDurationText(inMs)}`
}

/** Appends the remaining time to a sentence, if there is a deadline. */
export function appendDeadline(sentence: string, due: { readonly inMs: number } | undefined): string {
  return due === undefined ? sentence : `${sentence.replace(/\.$/, '')}, ${formatTimeUntil(due.inMs)}.`
}

const padTwoDigits = (value: number) => String(value).padStart(2, '0')

/** Formats a time as `2025-03-01 12:00:00` in the local time zone. */
export function formatLocalTime(iso: string): string {
  const date = new Date(iso)
  const day = `${date.getFullYear()}-${padTwoDigits(date.getMonth() + 1)}-${padTwoDigits(date.getDate())}`
  return `${day} ${formatClockTime(iso)}`
}

/** Returns a function that formats a time as `at 03:12` in the local time zone, with the date unless it is today. */
export function createTimeFormatter(nowMs: number): (wallMs: number) => string {
  const split = (wallMs: number) => formatLocalTime(new Date(wallMs).toISOString()).slice(0, -3).split(' ')
  return (wallMs) => {
    const [day, time] = split(wallMs)
    return day === split(nowMs)[0] ? `at ${time}` : `on ${day} at ${time}`
  }
}

/** Formats a time as `12:00:00` in the local time zone. */
export function formatClockTime(iso: string): string {
  const date = new Date(iso)
  return `${padTwoDigits(date.getHours())}:${padTwoDigits(date.getMinutes())}:${padTwoDigits(date.getSeconds())}`
}

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const

/** Formats a size, such as `3.4 GiB`, `512 MiB` or `0 B`. */
export function formatByteSize(bytes: number): string {
  let index = 0
  let value = Math.max(0, bytes)
  while (value >= 1023.5 && index < BYTE_UNITS.length - 1) {
    value /= 1024
    index += 1
  }
  return `${value < 9.95 && index > 0 ? value.toFixed(1) : Math.round(value)} ${BYTE_UNITS[index]}`
}

/** Formats a ratio as a percentage, such as `12 %` or `0.4 %`. */
export function formatPercentage(ratio: number): string {
  const value = ratio * 100
  return `${value !== 0 && Math.abs(value) < 9.95 ? value.toFixed(1) : Math.round(value)} %`
}

/** Rounds a fill level down to a whole percent, as the alerts about it do. No alert names a level below a tenth. */
export function roundFillLevel(ratio: number): number {
  return ratio < 0.1 ? ratio : Math.floor(ratio * 100 + 1e-9) / 100
}

/** Formats a used and a total size in the same unit, such as `2.1 of 7.5 GiB`. */
export function formatUsage(used: number, total: number): string {
  const totalText = formatByteSize(total)
  const unit = totalText.split(' ')[1] ?? 'B'
  const size = 1024 ** Math.max(0, BYTE_UNITS.indexOf(unit as (typeof BYTE_UNITS)[number]))
  const value = used / size
  return `${value < 9.95 && size > 1 ? value.toFixed(1) : Math.round(value)} of ${totalText}`
}

/** For a VM without balloon statistics, Proxmox reports the memory of its QEMU process, which can exceed the VM's size. */
export function getUsedMemoryBytes(guest: { readonly memoryBytes: number; readonly memoryMaxBytes: number }): number {
  return Math.min(guest.memoryBytes, guest.memoryMaxBytes)
}
