import { readFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { claimNetwork } from '../src/lab/testing/network.ts'
import { PairSite } from '../test/e2e/pair/pair-site.ts'
import type { DaemonProcess } from '../test/e2e/site/daemon-process.ts'
import { LabSite } from '../test/e2e/site/lab-site.ts'
import { Etcd } from '../test/peers/etcd.ts'
import { missingPeers } from '../test/peers/find-peer.ts'
import { cpuSeconds } from './cpu.ts'
import { median } from './median.ts'
import { builtProgram } from './programs.ts'
import { type BenchModule, type BenchRow, rowWithMaxRatio, rowWithoutLimit } from './row.ts'

const LEASE_MS = 15_000
const MAX_FAILOVER_LEASES = 2
const SETTLE_MS = 10_000
/** The idle measurement lasts for one probe round at the default interval. */
const IDLE_MS = 30_000
const OUTLETS = [0, 1, 2, 3]

/**
 * Compares two instances on a three-member etcd with a single instance. All run on this machine with the default
 * timings.
 */
export const benchFailoverPair: BenchModule = async () => {
  const skipped = missingPeers('etcd')
  if (skipped !== undefined) return [{ name: 'several instances', skipped }]
  const network = await claimNetwork()
  const members = [1, 2, 3].map((number) => `${network}.${number}`)
  const etcds = members.map((address) => new Etcd(address, { members }))
  const [site, otherSite] = [await LabSite.open(), await LabSite.open()]
  const instances = new PairSite(
    site,
    etcds.map(({ url }) => url),
    LEASE_MS,
  )
  try {
    await Promise.all(etcds.map((etcd) => etcd.start()))
    for (const each of [site, otherSite]) each.configure((all) => ({ ...all, rounds: {}, deviceCheck: '1m' }))
    const options = { program: builtProgram() }
    const single = await otherSite.startWatching(options)
    const [leader, follower] = [
      await instances.join(1, undefined, options),
      await instances.join(2, undefined, options),
    ]
    const [following, alone] = await Promise.all([measureIdleUsage(follower), measureIdleUsage(single)])
    const [gatedMs, plainMs] = [
      await measurePowerOffLatency(site, leader),
      await measurePowerOffLatency(otherSite, single),
    ]
    await leader.kill()
    const diedMs = Date.now()
    await follower.logs('pair-failover')
    const failoverMs = Date.now() - diedMs
    return [
      rowWithMaxRatio(MAX_FAILOVER_LEASES, {
        name: 'from kill -9 of the leader to the next one’s first decision (peer: the lease)',
        ours: failoverMs,
        peer: LEASE_MS,
        unit: 'ms',
      }),
      comparisonRow(
        `from the decision to the OFF at the strip, median of ${OUTLETS.length} (peer: one instance)`,
        gatedMs,
        plainMs,
        'ms',
      ),
      comparisonRow('CPU of a follower (peer: one instance)', following.cpuMs, alone.cpuMs, 'ms/min'),
      comparisonRow('memory of a follower (peer: one instance)', following.megabytes, alone.megabytes, 'MB'),
    ]
  } finally {
    await instances.close()
    await Promise.all([site, otherSite, ...etcds].map((each) => each.close()))
  }
}

function comparisonRow(name: string, ours: number, peer: number, unit: string): BenchRow {
  return rowWithoutLimit({ name, ours, peer, unit })
}

/** Returns the memory of a daemon that has finished starting, and its CPU time per minute. */
async function measureIdleUsage({ pid }: DaemonProcess) {
  await setTimeout(SETTLE_MS)
  const before = cpuSeconds(pid).own
  await setTimeout(IDLE_MS)
  const kilobytes = Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
  return { cpuMs: (cpuSeconds(pid).own - before) * 1000 * (60_000 / IDLE_MS), megabytes: kilobytes / 1024 }
}

async function measurePowerOffLatency(site: LabSite, daemon: DaemonProcess): Promise<number> {
  const took: number[] = []
  for (const outlet of OUTLETS) {
    const off = site.lab
      .until(({ strips }) => strips[0]?.outlets[outlet]?.on === false, 30_000)
      .then((isOff) => (isOff ? Date.now() : Number.NaN))
    await daemon.order({
      order: 'switch',
      by: 'bench',
      target: `strip/${outlet}`,
      goal: 'off',
      untilMs: 'release',
      reason: 'bench',
    })
    took.push((await off) - Date.parse((await daemon.reports('switched-off')).at))
    await daemon.sees(({ operations }) => operations.length === 0, 'the end of the operation')
  }
  return median(took)
}
