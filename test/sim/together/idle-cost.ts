import fs from 'node:fs'
import { basename } from 'node:path'
import { systemDns } from '../../../src/io/dns/system.ts'
import { Writer } from '../../../src/store/writer.ts'
import { Audience } from '../problems/audience.ts'
import { MINUTE_MS, Site } from './site.ts'
import { buildLayout } from './sites/build.ts'
import { connectChannels, replaceMachine } from './sites/outside.ts'

/** The most synced writes that a day may cost on five healthy nodes. Owners run the watchdog on SD cards. */
export const MAX_IDLE_WRITES_PER_DAY = 500
/** A new site gets its first alerts, such as pending updates, after an hour, and then begins to watch its applications. */
const WARM_UP_MS = 75 * MINUTE_MS
const APPLICATIONS = [{ port: 8096 }, { port: 443, protocol: 'https' }] as const

/**
 * Runs the daemon beside five healthy, metered nodes and a UPS, and counts its transactions and written files by what they save.
 * Each guest has two watched applications. The names of the channels have another address every minute, as those of large
 * services have.
 */
export async function countIdleWrites(hours: number, onHour?: () => void): Promise<ReadonlyMap<string, number>> {
  const spec = { nodes: '5', upses: 'one' } as const
  const site = new Site(buildLayout(spec), 0)
  const counts = new Map<string, number>()
  const count = (what: string) => counts.set(what, (counts.get(what) ?? 0) + 1)
  try {
    site.observer = { inspect() {}, change() {} }
    installApplications(site)
    replaceMachine(site, spec)
    connectChannels(site, new Audience())
    const { replace } = site.watchdog
    replace(systemDns, 'lookup', async () => [`203.0.113.${1 + (Math.floor(site.time.nowMs / MINUTE_MS) % 41)}`])
    await site.pass(WARM_UP_MS)
    assertApplicationsAreWatched(site)
    site.watchdog.daemon?.archive.save()

    const { write } = Writer.prototype
    replace(Writer.prototype, 'write', function <T>(this: Writer, context: string, work: () => T) {
      const countChanges = () => this.database.prepare('select total_changes() as n').get()?.n
      const before = countChanges()
      const result = (write<T>).call(this, context, work)
      if (countChanges() !== before) count(context)
      return result
    })
    const { writeFileSync } = fs
    replace(fs, 'writeFileSync', (file, ...rest) => {
      count(basename(String(file)))
      writeFileSync(file, ...rest)
    })
    for (let hour = 0; hour < hours; hour += 1) {
      for (let minute = 0; minute < 60; minute += 1) {
        await site.pass(MINUTE_MS)
        // The daemon does this on a real timer, which virtual time does not drive.
        site.watchdog.daemon?.archive.saveIfDue()
      }
      onHour?.()
    }
    return counts
  } finally {
    site.watchdog.close()
  }
}

function installApplications({ cluster }: Site): void {
  for (const [index, guest] of cluster.guests.entries())
    Object.assign(guest, { agent: true, addresses: [`192.0.2.${210 + index}`], applications: APPLICATIONS })
}

function assertApplicationsAreWatched({ cluster, watchdog }: Site): void {
  for (const { id } of cluster.guests) {
    const record = watchdog.daemon?.state().guestApplications[`${cluster.name}/${id}`]
    if (record?.applications.length !== APPLICATIONS.length)
      throw new Error(`The applications of ${id} are not watched after the warm-up.`)
  }
}
