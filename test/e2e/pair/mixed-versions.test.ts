import { join } from 'node:path'
import { expect, test } from 'vitest'
import { PacedClock } from '../../../src/app/system-clock.ts'
import { homeLab } from '../../../src/lab/world/index.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import { Etcd } from '../../peers/etcd.ts'
import { missingPeers } from '../../peers/find-peer.ts'
import { missingRelease, unpackRelease } from '../../released/unpack.ts'
import { InProcess } from '../site/in-process.ts'
import { type LabSite, openSite } from '../site/lab-site.ts'
import { labCluster } from '../site/power-site.ts'
import { SteadyClock } from '../site/steady-clock.ts'
import { PairSite } from './pair-site.ts'

const RELEASE = '3772619'
/** This is 0.9.0, the last release without DNS checks. */
const WITHOUT_DNS = 'dd55414'
const PACE = 12
/** Twenty real seconds, within which the leader must have disarmed HA and stopped. */
const DISARM_MS = 240_000

const reason = missingPeers('etcd') ?? missingRelease(RELEASE)
if (reason !== undefined) console.warn(`skipped: a pair of mixed versions: ${reason}`)

/** Unpacks the release into `directory`, and returns the class that runs its daemon. */
async function importRelease(directory: string, commit = RELEASE): Promise<typeof InProcess> {
  unpackRelease(commit, directory, ['src', 'test/e2e/site'])
  return (await import(join(directory, 'test/e2e/site/in-process.ts'))).InProcess
}

/** The clock of another machine, which is a day ahead. */
function aheadOf(clock: Clock): Clock {
  const now = () => {
    const { wallMs, monoMs } = clock.now()
    return { wallMs: wallMs + 86_400_000, bootId: 'another-machine', monoMs: monoMs + 3_600_000 }
  }
  return { pace: clock.pace, now, sleep: (ms, signal) => clock.sleep(ms, signal) }
}

/** One node with an HA guest, and the VM `nas`, which may be reset twice a day. */
function configure(site: LabSite): void {
  const cluster = labCluster(site)
  site.configure(({ references, hosts }) => ({
    mode: 'act',
    references,
    proxmox: [{ ...cluster, endpoints: cluster.endpoints.slice(0, 1), poll: '10s', timeout: '60s' }],
    rounds: { interval: '30s', failureThreshold: 2 },
    hosts: hosts.filter(({ name }) => name === 'pve1' || name === 'nas').map(({ power: _, ...host }) => host),
    guests: { recover: true, recovery: { after: '2m', bootGrace: '1m', maxResetsPerOutage: 5, maxResetsPerDay: 2 } },
  }))
}

test.skipIf(reason)(
  `this version and ${RELEASE} inherit each other's disarm deadlines and reset budgets`,
  async (context) => {
    const guests = [
      { vmid: 100, name: 'web', node: 'pve1', ha: 'started' },
      { vmid: 102, name: 'nas', node: 'pve1', agent: true },
    ]
    const clusters = [{ name: 'main', nodes: [{ host: 'pve1' }], guests }]
    const steady = new SteadyClock()
    const site = await openSite(context, { spec: { ...homeLab(), clusters }, timeScale: 50, realNowMs: steady.nowMs })
    const { lab } = site
    const { ha } = lab.world.clusters[0]!
    const etcd = await Etcd.open()
    context.onTestFinished(() => etcd.close())
    configure(site)
    const pair = new PairSite(site, [etcd.url])
    const Released = await importRelease(join(site.directory, RELEASE))
    const clock = new PacedClock(PACE, steady)
    const running = new Set<InProcess>()
    context.onTestFinished(() => Promise.all([...running].map((each) => each.stop())))

    async function start(version: typeof InProcess, number: number, own: Clock) {
      const instance = await version.start(pair.configure(number), own)
      running.add(instance)
      await expect.poll(() => instance.daemon.pair?.status().leader?.since).toBeDefined()
      return instance
    }

    /** The leader disarms HA and stops. Its successor must arm HA again, and not before the deadline. */
    async function handOver(leader: InProcess, successor: InProcess) {
      const watchdogs = leader.daemon.nodeWatchdogs()!
      const request = { node: 'pve1', by: 'anna', forMs: DISARM_MS, mode: 'freeze', acceptsQuorumLoss: false } as const
      const beganMs = successor.daemon.now().monoMs
      expect(await watchdogs.disarm(request)).toMatchObject({ code: 'disarming' })
      await leader.reports('node-watchdog-disarmed')
      running.delete(leader)
      await leader.stop()
      expect(ha.armed).toBe('disarmed')
      const { at } = await successor.reports('node-watchdog-armed')
      expect(ha.armed).toBe('armed')
      // A write may be in flight for a third of the lease, and the instances' shared clocks may differ by as much.
      expect(at.monoMs - beganMs).toBeGreaterThanOrEqual(DISARM_MS - pair.leaseMs / 3)
    }

    const hangVm = () => lab.applyAction({ kind: 'guest-hang', guest: 'qemu/102' })
    const pings = () =>
      lab
        .proxmox()
        .calls()
        .filter(({ path }) => path.endsWith('/102/agent/ping'))

    const old = await start(Released, 1, clock)
    const current = await start(InProcess, 2, aheadOf(clock))
    await old.seesAllUp()
    await expect.poll(pings).not.toEqual([])
    await expect.poll(() => current.daemon.state().guestRecords['main/qemu/102']?.run.answeredAt).toBeDefined()
    await Promise.all([hangVm(), lab.applyAction({ kind: 'hang', host: 'nas' })])
    expect((await old.reports('guest-recovering')).sentence).toContain('That makes 1 reset in 24 hours.')
    await handOver(old, current)

    const oldAgain = await start(Released, 1, clock)
    await hangVm()
    expect((await current.reports('guest-recovering')).sentence).toContain(
      'This is reset number 2 in the last 24 hours.',
    )
    await handOver(current, oldAgain)

    await hangVm()
    expect((await oldAgain.reports(['guest-hung', 'guest-recovering'])).sentence).toContain(
      'reset 2 times in the last 24 hours',
    )
  },
)

test.skipIf(reason ?? missingRelease(WITHOUT_DNS))(
  `${WITHOUT_DNS} takes over a guest with a DNS check in act mode, and hands that check back`,
  async (context) => {
    const clusters = [{ name: 'main', nodes: [{ host: 'pve1' }], guests: [{ vmid: 102, name: 'dns', node: 'pve1' }] }]
    const site = await openSite(context, { spec: { ...homeLab(), clusters } })
    const etcd = await Etcd.open()
    context.onTestFinished(() => etcd.close())
    configure(site)
    const pair = new PairSite(site, [etcd.url])
    const Released = await importRelease(join(site.directory, WITHOUT_DNS), WITHOUT_DNS)
    const running = new Set<InProcess>()
    context.onTestFinished(() => Promise.all([...running].map((each) => each.stop())))
    const choose = ({ daemon }: InProcess, choice) =>
      daemon.applicationChoices()?.choose({ cluster: 'main', guest: 'qemu/102', by: 'anna' }, choice).ok
    const listStored = ({ daemon }: InProcess) => daemon.state().guestApplications['main/qemu/102']?.applications

    async function start(version: typeof InProcess, number: number) {
      const instance = await version.start(pair.configure(number), new PacedClock(1))
      running.add(instance)
      await expect.poll(() => instance.daemon.pair?.status().leader?.since).toBeDefined()
      return instance
    }

    async function handOver(leader: InProcess, successor: InProcess) {
      await expect.poll(() => listStored(successor)).toEqual(listStored(leader))
      running.delete(leader)
      await leader.stop()
      await expect.poll(() => successor.daemon.pair?.status().role).toBe('leader')
      expect(successor.daemon.state().meta.meta?.forcedDryRun).toBeUndefined()
    }

    const current = await start(InProcess, 1)
    await expect.poll(() => choose(current, { do: 'add', protocol: 'dns', port: 53, path: '/' })).toBe(true)
    const old = await start(Released, 2)
    await handOver(current, old)
    await expect.poll(() => choose(old, { do: 'rename', id: '53/udp', name: 'Pi-hole' })).toBe(true)
    const currentAgain = await start(InProcess, 1)
    await handOver(old, currentAgain)
    expect(listStored(currentAgain)).toMatchObject([{ id: '53/udp', isDns: true, name: 'Pi-hole' }])
  },
)
