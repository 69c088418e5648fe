import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { loadConfiguration } from '../../../src/app/configuration/load.ts'
import { createLog } from '../../../src/app/log.ts'
import { startDaemon } from '../../../src/app/start.ts'
import { SystemClock } from '../../../src/app/system-clock.ts'
import { REPORT_DAYS } from '../../../src/config/schema/report.ts'
import { getMeta } from '../../../src/core/state/initial.ts'
import { Etcd } from '../../peers/etcd.ts'
import { missingPeers } from '../../peers/find-peer.ts'
import { AlertSite } from '../site/alert-site.ts'
import { until } from '../site/until.ts'

const reason = missingPeers('etcd', 'etcdctl')
if (reason !== undefined) console.warn(`skipped: the weekly report of a pair: ${reason}`)

const DAY_MS = 86_400_000
const REPORT_POLL_MS = 10 * 60_000

/** Shortens only the pauses of the report's schedule, and counts them. */
class HurriedClock extends SystemClock {
  polls = 0

  override sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (ms === REPORT_POLL_MS) this.polls += 1
    return super.sleep(ms === REPORT_POLL_MS ? 100 : ms, signal)
  }
}

async function startInstance(name: string, etcd: Etcd) {
  const site = await AlertSite.open()
  const configure = (daysAgo: number) =>
    site.configure({
      pair: { name, endpoints: [etcd.url], lease: '30s', timeout: '10s' },
      report: { weekly: true, day: REPORT_DAYS[new Date(Date.now() - daysAgo * DAY_MS).getDay()], at: '0:00' },
    })
  configure(5)
  const clock = new HurriedClock()
  const load = () => loadConfiguration({ file: site.configurationFile, env: {} })
  const started = await startDaemon({ load, clock, log: createLog('silent'), onFatal: () => {} })
  if (!started.ok) throw new Error(JSON.stringify(started))
  const { daemon } = started
  let stopping: Promise<void> | undefined
  const stop = () => (stopping ??= started.stop(new AbortController().signal))
  onTestFinished(() => stop().then(() => site.close()))
  return {
    stop,
    reports: () => site.arrivals().filter(({ kind }) => kind === 'report'),
    dueMs: () => getMeta(daemon.state()).reportDueMs,
    leads: () => daemon.pair?.status().role === 'leader',
    /** Moves the day of the report to today, so that one is due. */
    async makeDue() {
      configure(0)
      expect(await daemon.reload()).toMatchObject({ ok: true })
    },
    async poll() {
      for (const last = clock.polls + 3; clock.polls < last;) await sleep(50)
    },
  }
}

test.skipIf(reason)(
  'two real watchdogs send one weekly report, and the one that takes over does not repeat it',
  async () => {
    const etcd = await Etcd.open()
    onTestFinished(() => etcd.close())
    const one = await startInstance('wd1', etcd)
    expect(await until(one.leads)).toBe(true)
    const two = await startInstance('wd2', etcd)
    expect(await until(() => two.dueMs() !== undefined)).toBe(true)

    await two.makeDue()
    await two.poll()
    await one.makeDue()
    expect(await until(() => one.reports().length > 0)).toBe(true)
    await one.poll()
    await one.stop()
    expect(await until(two.leads)).toBe(true)
    await two.poll()
    expect([one.reports().length, two.reports().length, two.dueMs()]).toEqual([1, 0, one.dueMs()])
  },
  300_000,
)
