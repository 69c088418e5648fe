import { existsSync } from 'node:fs'
import type { Status } from '../api/status.ts'
import { formatTimeUntil } from '../api/words/format.ts'
import { outletName } from '../api/words/power.ts'
import { append } from '../core/long-lists.ts'
import type { Result } from '../core/result.ts'
import { outletKey } from '../core/state/features/power.ts'
import type { Snapshot } from '../core/state/types.ts'
import { openBreadcrumbFolder } from '../store/breadcrumbs.ts'
import { openOffline } from '../store/offline.ts'
import { stateFile } from '../store/state-directory.ts'
import type { CliFailure } from './client.ts'

export type Leftovers = Result<{ things: readonly string[] }, CliFailure>

/** Lists the outlets that the running watchdog has turned off and the timers it has armed, one sentence each. */
export function leftoversFromStatus(status: Status): Leftovers {
  const things = status.operations.map(
    (operation) => `A power ${operation.kind} of ${operation.target} is in progress.`,
  )
  for (const outlet of [...status.hosts.flatMap(({ outlets }) => outlets), ...status.otherOutlets]) {
    const name = outletName(outlet)
    if (outlet.offByUs) things.push(`Outlet ${name} is off, and the watchdog has yet to turn it on.`)
    if (outlet.offOnPurpose !== undefined) {
      things.push(
        `Outlet ${name} is off at the request of ${outlet.offOnPurpose.by}. Run \`outlets on\` to turn it back on.`,
      )
    }
    if (outlet.deviceTimer !== undefined) {
      things.push(
        `The watchdog set a timer that will turn outlet ${name} on ${formatTimeUntil(outlet.deviceTimer.inMs)}.`,
      )
    }
  }
  return { ok: true, things }
}

/** Lists the outlets left off and the unfinished power operations in the state directory of a stopped watchdog. */
export function leftoversFromDirectory(directory: string): Leftovers {
  if (!existsSync(stateFile(directory)) && !existsSync(`${directory}/breadcrumbs`)) {
    const sentence = `No watchdog is running, and there is no saved state in ${directory}: specify the correct --state-directory or --config.`
    return { ok: false, exit: 'unavailable', sentence }
  }
  const { marks, unreadable } = openBreadcrumbFolder(directory).list()
  const things = marks.map(
    ({ device, outlet, target }) =>
      `Outlet ${outletName({ device, outlet })} of ${target} was turned off and is not back on yet: start the watchdog to turn it on.`,
  )
  append(
    things,
    unreadable.map((name) => `Could not read ${name}, which records an outlet that was turned off.`),
  )
  if (!existsSync(stateFile(directory))) return { ok: true, things }
  const opened = openOffline(directory)
  if (!opened.ok) return { ok: false, exit: 'software', sentence: opened.sentence }
  const loaded = opened.state.load()
  opened.state.close()
  if (!loaded.ok) return { ok: false, exit: 'software', sentence: loaded.sentence }
  return { ok: true, things: [...things, ...leftoversFromSnapshot(loaded.snapshot)] }
}

function leftoversFromSnapshot(snapshot: Snapshot): string[] {
  const operations = Object.values(snapshot.operations).flatMap(({ target, kind, outlets }) =>
    outlets
      .filter((leg) => (leg.offCommittedAt !== undefined && leg.step !== 'on') || leg.timerArmed === 'yes')
      .map(
        ({ ref }) =>
          `The power ${kind} of ${target} was interrupted at outlet ${outletKey(ref)}: start the watchdog to finish it.`,
      ),
  )
  const ordered = Object.values(snapshot.outlets)
    .filter(({ offOnPurpose }) => offOnPurpose !== undefined)
    .map(({ key, offOnPurpose }) => `Outlet ${key} is off at the request of ${offOnPurpose?.by}.`)
  return [...operations, ...ordered]
}
