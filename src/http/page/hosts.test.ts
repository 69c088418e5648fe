import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState, hostNow } from '../../../test/faces/situation.ts'
import { GRAPH_RANGES } from '../../api/page.ts'
import { decide } from '../../core/decide.ts'
import type { OperatorRequest, State } from '../../core/state/types.ts'
import { addMs } from '../../core/time.ts'
import { ARCHIVE_RETENTION_DAYS, HostArchive } from '../../engine/host-archive.ts'
import { SqliteHostDayStore } from '../../store/host-days.ts'
import { loadBundledMigrations, migrate } from '../../store/migrate.ts'
import { Writer } from '../../store/writer.ts'
import { buildHostHistory, computeAvailability } from './hosts.ts'

const DAY = 24 * HOUR
const INTERVAL = 30 * MINUTE

/** Plays probe rounds into an archive on a real database. Only pve2 is configured. */
class Site {
  readonly database = new DatabaseSync(':memory:')
  readonly store = new SqliteHostDayStore(new Writer(this.database, ':memory:'))
  archive = new HostArchive(this.store)
  now = NOON
  requests: State['requests'] = {}
  readonly #base = healthySiteState()

  constructor() {
    migrate(this.database, loadBundledMigrations())
  }

  run(forMs: number, verdict: 'up' | 'down' | 'unknown' = 'up'): this {
    const { policy, liveRound } = this.#base
    const hosts = policy.hosts.filter(({ name }) => name === 'pve2')
    for (let passed = 0; passed < forMs; passed += INTERVAL) {
      this.now = addMs(this.now, INTERVAL)
      const state = {
        ...this.#base,
        requests: this.requests,
        policy: { ...policy, hosts, intervalMs: INTERVAL },
        liveRound: { now: { ...liveRound.now!, at: this.now } },
        liveHosts: { pve2: hostNow('pve2', verdict, 0) },
      }
      this.archive.record(state, () => ({ at: this.now, responseTimeMs: 0.3, watts: 60 }))
      this.archive.saveIfDue()
    }
    return this
  }

  order(order: OperatorRequest): this {
    this.requests = decide(this.#base, { kind: 'operator', order }, NOON).state.requests
    return this
  }

  restart(afterMs = 0): this {
    this.archive = new HostArchive(this.store)
    this.now = addMs(this.now, afterMs)
    return this
  }

  get availability() {
    return computeAvailability(this.archive.days('pve2'), this.now)
  }
}

test('the availability, the uptime and the graphs of a host survive a crash of the watchdog', () => {
  const site = new Site().run(2 * DAY).run(2 * HOUR, 'down')
  const backMs = site.now.wallMs + INTERVAL
  site
    .run(2 * DAY)
    .restart()
    .run(HOUR)
  expect(site.archive.upSinceMs('pve2')).toBe(backMs)
  expect(site.availability).toEqual({ ratio: 0.9795, downMs: 2 * HOUR, days: `${'?'.repeat(25)}++-++` })
  const daemon = Object.assign(new FakeDaemon(), { archive: site.archive, clock: site.now })
  const { timesS, answerMs, watts } = buildHostHistory(daemon, 'pve2', GRAPH_RANGES.day)
  expect([timesS.length, new Set(answerMs), new Set(watts)]).toEqual([48, new Set([0.3]), new Set([60])])
})

test('time in which a host was not observed counts as neither up nor down, and its uptime begins anew', () => {
  const site = new Site()
    .run(DAY)
    .restart(3 * DAY)
    .run(HOUR, 'unknown')
    .run(INTERVAL)
  expect(site.archive.upSinceMs('pve2')).toBe(site.now.wallMs)
  expect(site.availability).toMatchObject({ ratio: 1, days: expect.stringMatching(/\?\+\+\?\?\+$/) })
  site.now = addMs(site.now, 5 * HOUR)
  expect(site.run(INTERVAL, 'down').availability.downMs).toBe(0)
})

test('downtime in maintenance does not count, but downtime while recovery is paused does', () => {
  const site = new Site().run(HOUR)
  site.order({ order: 'maintenance', host: 'pve2', forMs: DAY, by: 'anna', reason: 'fan' }).run(HOUR, 'down')
  expect(site.availability).toMatchObject({ ratio: 1, days: expect.stringMatching(/p$/) })
  site.order({ order: 'pause', target: '*', by: 'anna', reason: 'cables' }).run(INTERVAL, 'down')
  expect(site.availability).toMatchObject({ ratio: 0.5, days: expect.stringMatching(/~$/) })
})

test('a host keeps 30 days of history', () => {
  const site = new Site().run(HOUR, 'down').run(33 * DAY)
  expect(site.availability).toEqual({ ratio: 1, downMs: 0, days: '+'.repeat(ARCHIVE_RETENTION_DAYS) })
  expect(site.store.days('pve2', 0)).toHaveLength(ARCHIVE_RETENTION_DAYS + 1)
})

test('a history that cannot be stored is kept in memory', () => {
  const site = new Site().run(HOUR)
  site.database.exec('drop table host_day')
  expect(site.run(DAY).availability).toMatchObject({ ratio: 1, days: expect.stringMatching(/\+\+$/) })
})

test('an outage that the watchdog saw only in part is counted once, on the days on which it happened', () => {
  const site = new Site().run(HOUR)
  const fromMs = site.now.wallMs
  site.run(HOUR, 'down').restart(3 * DAY)
  const absence = { fromMs, untilMs: site.now.wallMs, cause: 'failure' }
  site.archive.recordAbsence({ host: 'pve2', facts: { absence } })
  site.run(HOUR).restart().run(HOUR)
  expect(site.availability).toMatchObject({ downMs: 3 * DAY + HOUR, days: expect.stringMatching(/\?-{4}$/) })
})
