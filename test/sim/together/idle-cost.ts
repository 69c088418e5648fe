import fs from 'node:fs'
import { basename } from 'node:path'
import { ProblemTracker } from '../../../src/engine/alerting/problems/tracker.ts'
import { WatchedCluster } from '../../../src/engine/cluster/watched-cluster.ts'
import { systemDns } from '../../../src/io/dns/system.ts'
import { Writer } from '../../../src/store/writer.ts'
import { Audience } from '../problems/audience.ts'
import { countRequests, MAX_LONE_NODE_COST_MS } from './request-counts.ts'
import { MINUTE_MS, Site } from './site.ts'
import { buildLayout } from './sites/build.ts'
import { connectChannels, replaceMachine } from './sites/outside.ts'

/** The most synced writes that a day may cost on five healthy nodes. Owners run the watchdog on SD cards. */
export const MAX_IDLE_WRITES_PER_DAY = 500
/** The most that an idle minute may cost on a single node. */
export const IDLE_MINUTE_LIMITS = {
  all: 27,
  journal: 4.2,
  costMs: MAX_LONE_NODE_COST_MS,
  connections: 8,
  clusterEvaluations: 5,
  problemEvaluations: 1,
}
/** A new site gets its first alerts, such as pending updates, after an hour, and then begins to watch its applications. */
const WARM_UP_MS = 75 * MINUTE_MS
const MINUTES_TO_REST = 20
const COUNTED_MINUTES = 30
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

/**
 * Counts the work of an idle minute on a single node that carries the watchdog. Each guest has an agent and two watched
 * applications, and the warning about pending updates is open. `connections` includes the probes of the node's web port.
 */
export async function countIdleMinute(prepare?: (site: Site) => void) {
  const spec = { nodes: '1', watchdog: 'guest', upses: 'one' } as const
  const site = new Site(buildLayout(spec), 0)
  try {
    site.observer = { inspect() {}, change() {} }
    installApplications(site)
    replaceMachine(site, spec)
    connectChannels(site, new Audience())
    prepare?.(site)
    await site.pass(WARM_UP_MS + MINUTES_TO_REST * MINUTE_MS)
    const requests = countRequests(site)
    const evaluations = countEvaluations(site)
    site.probed.clear()
    await site.pass(COUNTED_MINUTES * MINUTE_MS)
    const probes = [...site.probed].filter(([target]) => target.includes(':8006')).map(([, count]) => count)
    const connections = probes.reduce((sum, count) => sum + count, requests.connections)
    const counts = { ...requests, ...evaluations, connections }
    for (const name of Object.keys(counts) as (keyof typeof counts)[]) counts[name] /= COUNTED_MINUTES
    return { ...counts, firing: site.watchdog.daemon?.alerting.status().firing }
  } finally {
    site.watchdog.close()
  }
}

function countEvaluations({ watchdog: { replace } }: Site) {
  const counts = { clusterEvaluations: 0, problemEvaluations: 0 }
  const { evaluateChecks } = WatchedCluster.prototype
  replace(WatchedCluster.prototype, 'evaluateChecks', function (this: WatchedCluster, ...args) {
    counts.clusterEvaluations += 1
    return evaluateChecks.apply(this, args)
  })
  const { inspect } = ProblemTracker.prototype
  replace(ProblemTracker.prototype, 'inspect', function (this: ProblemTracker, tx) {
    // The tracker asks for the commit only if it has evaluated the problems.
    const { afterCommit } = tx
    const countCommit: typeof afterCommit = (effect) => {
      counts.problemEvaluations += 1
      afterCommit(effect)
    }
    const result = inspect.call(this, Object.assign(tx, { afterCommit: countCommit }))
    Object.assign(tx, { afterCommit })
    return result
  })
  return counts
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
