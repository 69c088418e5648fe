import { readFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { PairSite } from '../test/e2e/pair/pair-site.ts'
import type { DaemonProcess } from '../test/e2e/site/daemon-process.ts'
import { LabSite } from '../test/e2e/site/lab-site.ts'
import { Etcd } from '../test/peers/etcd.ts'
import { missingPeers } from '../test/peers/find-peer.ts'
import { reserveSubnet } from '../test/support/lab/network.ts'
import { getBuiltProgramPath } from './built-program.ts'
import { readCpuSeconds } from './cpu.ts'
import { median } from './median.ts'
import { type BenchModule, type BenchRow, rowWithMaxRatio, rowWithoutLimit } from './row.ts'

const LEASE_MS = 15_000
const MAX_FAILOVER_TIME_IN_LEASES = 2
/** About half a minute after its start, a daemon spends several idle minutes' worth of CPU time once. */
const WARM_UP_MS = 45_000
/** The idle measurement lasts for two probe rounds and one check of the devices. */
const IDLE_MEASUREMENT_MS = 60_000
const OUTLETS = [0, 1, 2, 3]

/**
 * Compares a failover pair of watchdog instances, which uses a three-member etcd cluster, with a single instance. All
 * processes run on this machine with the default timings.
 */
export const benchFailoverPair: BenchModule = async () => {
  const skipped = missingPeers('etcd')
  if (skipped !== undefined) return [{ name: 'several instances', skipped }]
  const network = await reserveSubnet()
  const members = [1, 2, 3].map((number) => `${network}.${number}`)
  const etcds = members.map((address) => new Etcd(address, { members }))
  const [site, standaloneSite] = [await LabSite.open(), await LabSite.open()]
  const instances = new PairSite(
    site,
    etcds.map(({ url }) => url),
    LEASE_MS,
  )
  try {
    await Promise.all(etcds.map((etcd) => etcd.start()))
    for (const fixture of [site, standaloneSite])
      fixture.configure((configuration) => ({ ...configuration, rounds: {}, deviceCheck: '1m' }))
    const options = { program: getBuiltProgramPath() }
    const standalone = await standaloneSite.startWatching(options)
    const [leader, follower] = [
      await instances.join(1, undefined, options),
      await instances.join(2, undefined, options),
    ]
    const [followerUsage, standaloneUsage] = await Promise.all([
      measureIdleUsage(follower),
      measureIdleUsage(standalone),
    ])
    const [leaderLatencyMs, standaloneLatencyMs] = [
      await measurePowerOffLatency(site, leader),
      await measurePowerOffLatency(standaloneSite, standalone),
    ]
    await leader.kill()
    const killedAtMs = Date.now()
    await follower.logs('pair-failover')
    const failoverMs = Date.now() - killedAtMs
    return [
      rowWithMaxRatio(MAX_FAILOVER_TIME_IN_LEASES, {
        name: 'from kill -9 of the leader to the next one’s first decision (peer: the lease)',
        measured: failoverMs,
        baseline: LEASE_MS,
        unit: 'ms',
      }),
      comparisonRow(
        `from the decision to the OFF at the strip, median of ${OUTLETS.length} (peer: one instance)`,
        leaderLatencyMs,
        standaloneLatencyMs,
        'ms',
      ),
      comparisonRow('CPU of a follower (peer: one instance)', followerUsage.cpuMs, standaloneUsage.cpuMs, 'ms/min'),
      comparisonRow(
        'memory of a follower (peer: one instance)',
        followerUsage.megabytes,
        standaloneUsage.megabytes,
        'MB',
      ),
    ]
  } finally {
    await instances.close()
    await Promise.all([site, standaloneSite, ...etcds].map((fixture) => fixture.close()))
  }
}

function comparisonRow(name: string, measured: number, baseline: number, unit: string): BenchRow {
  return rowWithoutLimit({ name, measured, baseline, unit })
}

/** Waits for the daemon to warm up, then returns its resident memory and its CPU time per minute. */
async function measureIdleUsage({ pid }: DaemonProcess) {
  await setTimeout(WARM_UP_MS)
  const before = readCpuSeconds(pid).self
  await setTimeout(IDLE_MEASUREMENT_MS)
  const kilobytes = Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
  return {
    cpuMs: (readCpuSeconds(pid).self - before) * 1000 * (60_000 / IDLE_MEASUREMENT_MS),
    megabytes: kilobytes / 1024,
  }
}

async function measurePowerOffLatency(site: LabSite, daemon: DaemonProcess): Promise<number> {
  const latencies: number[] = []
  for (const outlet of OUTLETS) {
    const offTimestamp = site.lab
      .waitUntil(({ strips }) => strips[0]?.outlets[outlet]?.on === false, 30_000)
      .then((isOff) => (isOff ? Date.now() : Number.NaN))
    await daemon.order({
      order: 'switch',
      by: 'bench',
      target: `strip/${outlet}`,
      goal: 'off',
      untilMs: 'release',
      reason: 'bench',
    })
    latencies.push((await offTimestamp) - Date.parse((await daemon.reports('switched-off')).at))
    await daemon.sees(({ operations }) => operations.length === 0, 'the end of the operation')
  }
  return median(latencies)
}
