import { NEVER, type Row } from './table.ts'

/** The watchdog has to notice that a guest is missing before it starts it, which "Start at boot" does not. */
const TOLERANCE_MINUTES = 1

const toTenths = (minutes: string) => (minutes === NEVER ? Number.POSITIVE_INFINITY : Math.round(10 * Number(minutes)))
const isLonger = (minutes: string, other: string) => toTenths(minutes) > toTenths(other) + 10 * TOLERANCE_MINUTES

/** Reports whether a night is worse with the watchdog in any respect, even if it is better in another. */
export function isWorseThanPrepared(row: Row): boolean {
  return (
    Number(row['hard stops']) > Number(row['hard stops, prepared']) ||
    isLonger(row.whole, row['whole, prepared']) ||
    isLonger(row.down, row['down, prepared'])
  )
}
