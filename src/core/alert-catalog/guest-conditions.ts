import type { BuiltInAlertName } from './names.ts'

/**
 * What a guest is doing.
 * - `booting`: it has been started after a failure, and has not shown a sign of life yet. It is `stuck` once that has
 *   lasted for too long.
 * - `hung`: Proxmox lists it as running, but it has stopped responding.
 * - `frozen`: QEMU does not execute it, because of a fault, a pause or sleep.
 */
export type GuestCondition = 'working' | 'booting' | 'stuck' | 'hung' | 'frozen' | 'stopped' | 'node-down' | 'unknown'

export type ReportedCondition = Extract<GuestCondition, 'stuck' | 'hung' | 'frozen' | 'stopped'> | 'application-down'

/** Each alert that says that a guest or its application does not work declares here what it reports. */
const REPORTED_CONDITIONS: ReadonlyMap<string | undefined, ReportedCondition> = new Map(
  Object.entries({
    PveGuestDown: 'stopped',
    PveGuestLeftDown: 'stopped',
    PveGuestStopped: 'stopped',
    PveGuestOffAfterReboot: 'stopped',
    PveGuestNotStarted: 'stopped',
    PveGuestOomKilled: 'stopped',
    PveHaError: 'stopped',
    PveGuestFrozen: 'frozen',
    PveGuestStuck: 'stuck',
    ProxmoxGuestHung: 'hung',
    PveApplicationDown: 'application-down',
    PveApplicationMissing: 'application-down',
    PveApplicationRestart: 'application-down',
  } satisfies Partial<Record<BuiltInAlertName, ReportedCondition>>),
)

const GUEST_DOWN: readonly ReportedCondition[] = ['stopped', 'frozen', 'stuck', 'hung']

export const findReportedCondition = (name: string | undefined) => REPORTED_CONDITIONS.get(name)

/** Reports whether an alert says that a guest itself does not work. */
export const reportsGuestDown = (name: string | undefined) =>
  GUEST_DOWN.some((each) => each === findReportedCondition(name))

export const isApplicationAlert = (name: string | undefined) => findReportedCondition(name) === 'application-down'

/** Lists the alerts that report one of these conditions. */
export function listReportingAlerts(conditions: readonly ReportedCondition[]): BuiltInAlertName[] {
  return [...REPORTED_CONDITIONS].flatMap(([name, each]) =>
    conditions.includes(each) ? (name as BuiltInAlertName) : [],
  )
}

/** The alerts that say that a guest itself does not work. */
export const GUEST_DOWN_ALERTS = listReportingAlerts(GUEST_DOWN)
export const GUEST_STOPPED_ALERTS = listReportingAlerts(['stopped'])
