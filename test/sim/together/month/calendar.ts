import { DAY_MS, HOUR_MS } from '../../../../src/core/time.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { HAPPENINGS, type Happening } from './happenings.ts'
import { START_MS } from './home.ts'

export const DAYS = Array.from({ length: 30 }, (_, index) => index + 1)
const SUNDAYS = DAYS.filter((day) => day % 7 === 3)

type Row = readonly [days: readonly number[], time: string, happening: keyof typeof HAPPENINGS]

const CALENDAR: readonly Row[] = [
  [DAYS.slice(1), '03:30', 'internetReconnects'],
  [DAYS.slice(1).filter((day) => day !== 9 && day !== 25), '08:00', 'drill'],
  [SUNDAYS, '09:00', 'report'],
  [SUNDAYS, '04:30', 'shareIsAway'],
  // The plug also goes away at night, and at every phase of the polls.
  ...DAYS.map((day): Row => [[day], `${day % 2 === 0 ? '00' : '21'}:20:${day * 7}`, 'plugIsAway']),

  [[1], '12:00', 'applicationIsConfirmed'],
  [[1, 27], '14:00', 'scrub'],
  [[1, 4, 12, 27], '15:00', 'migration'],
  [[1, 20], '16:00', 'applicationIsBackedUp'],
  [[1], '17:00', 'containerIsCreated'],
  [[2], '11:00', 'rebootLeavesGuestOff'],
  [[2], '14:00', 'guestsAreRebooted'],
  [[2], '17:30', 'servicesAreUpgraded'],
  [[2], '16:00', 'pvestatdIsKilled'],
  [[4], '18:00', 'guestIsParked'],
  [[5], '19:00', 'routerIsUpdated'],
  [[6], '19:00', 'nameServerIsUpdated'],
  [[7], '10:30', 'storageFills'],
  [[8], '13:00', 'rollingUpdate'],
  [[9], '07:50', 'drillFails'],
  [[9], '10:30', 'storageIsTidied'],
  [[11], '17:00', 'plugGetsNewAddress'],
  [[12], '19:00', 'applicationIsUpdated'],
  [[13], '13:00', 'diskIsHot'],
  [[15], '16:00', 'clockSteps'],
  [[15], '16:00', 'upsBridgesPowerFailure'],
  [[18], '19:00', 'rebootIsSlow'],
  [[20], '05:00', 'verificationFails'],
  [[20], '19:00', 'verificationPasses'],
  [[22, 23], '00:40', 'nasFallsAsleep'],
  [[22, 23], '08:40', 'nasWakes'],
  [[25], '07:30', 'internetFails'],
]

export type Appointment = Happening & { readonly atMs: number }

/** Converts a time on a day of the month to the time since the simulation began. */
export function toSiteMs(day: number, time = '00:00'): number {
  const [hours = 0, minutes = 0, seconds = 0] = time.split(':').map(Number)
  return (day - 1) * DAY_MS + hours * HOUR_MS + minutes * MINUTE_MS + seconds * 1_000 - START_MS
}

/** Returns what happens on a site in the month, in order. */
export function listAppointments({ cluster, world }: Site): Appointment[] {
  const has = { peers: cluster.nodes.length > 1, ups: world.upses.length > 0, 'no ups': world.upses.length === 0 }
  return CALENDAR.flatMap(([days, time, name]) =>
    days.map((day): Appointment => ({ ...HAPPENINGS[name], atMs: toSiteMs(day, time) })),
  )
    .filter(({ needs }) => needs === undefined || has[needs])
    .sort((a, b) => a.atMs - b.atMs)
}
