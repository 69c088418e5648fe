import { expect, test } from 'vitest'
import { CHECK_ALERTS } from '../../../src/core/checks/catalog.ts'
import { powerFailure, reboot, update } from './episodes.ts'
import { configurationOf, LATE } from './layout.ts'
import { THREE_NODES } from './night.ts'
import { MINUTE_MS, Site } from './site.ts'

const DAY_MS = 1_440 * MINUTE_MS
/** The routine below fills 30 days. A shorter run has only its first days. */
const DAYS = Number(process.env.HEALTHY_DAYS ?? 2)
const COARSE_MS = 5 * MINUTE_MS

const nodeOf = ({ cluster }: Site, guest: string) => cluster.guests.find(({ name }) => name === guest)?.node

type Work = (site: Site) => unknown
const migrate: Work = (site) =>
  site.act({ kind: 'migrate', guest: 'web', to: nodeOf(site, 'web') === 'pve1' ? 'pve2' : 'pve1' })
const scrub: Work = (site) =>
  site.cluster.nodes.map(({ name }) => site.act({ kind: 'pool-scrub', host: name, pool: 'tank' }))
const updateAll: Work = (site) => {
  const packages = [{ package: 'proxmox-kernel', from: '1', to: `${site.time.nowMs}` }]
  for (const { name } of site.cluster.nodes) site.act({ kind: 'updates', host: name, packages })
  return update(site)
}

/** What happens on each day besides the backup, and how many minutes it takes to settle. */
const ROUTINE: Readonly<Record<number, readonly [minutes: number, ...Work[]]>> = {
  1: [12, scrub, migrate, (site) => reboot(site, 'pve3')],
  4: [5, migrate],
  8: [35, updateAll],
  12: [5, migrate],
  15: [45, (site) => powerFailure(site, 20 * MINUTE_MS)],
  18: [12, (site) => reboot(site, 'pve2')],
  22: [35, updateAll],
  27: [5, scrub, migrate],
}

/**
 * Returns a function that restarts the watchdog, with all features or for quiet hours. In those it only watches the
 * cluster, and its timers fire every five minutes. At its usual pace, a month would take over an hour.
 */
function paceControlOf(site: Site): (isQuiet: boolean) => void {
  const { watchdog } = site
  const { proxmox } = configurationOf(THREE_NODES, 'act', '') as { proxmox: object[] }
  const quietSections = {
    ...{ hosts: [], powerDevices: [], references: [], guests: {}, ups: undefined, updates: undefined },
    rounds: { interval: '1h' },
    proxmox: proxmox.map((cluster) => ({ ...cluster, poll: '5m' })),
  }
  const usual = watchdog.machine.process.bind(watchdog.machine)
  watchdog.replace(watchdog.machine, 'process', () => {
    const clock = usual()
    if (watchdog.sections !== quietSections) return clock
    const coarse = (ms: number) => Math.ceil((site.time.nowMs + ms) / COARSE_MS) * COARSE_MS - site.time.nowMs
    return { ...clock, sleep: (ms, signal) => clock.sleep(ms > 1_000 ? coarse(ms) : ms, signal) }
  })
  return (isQuiet) => {
    watchdog.sections = isQuiet ? quietSections : {}
    site.kill(0)
  }
}

test(
  'backups, migrations, scrubs, reboots, updates and a power failure raise no warning from any check',
  async () => {
    const site = new Site(THREE_NODES, 0)
    // The guest whose storage is mounted too late is not part of a healthy site.
    site.cluster.guests = site.cluster.guests.filter(({ vmid }) => vmid !== LATE)
    site.cluster.storages = site.cluster.storages.filter(({ name }) => name !== 'slow')
    site.cluster.backupJobs = [{ id: 'nightly', schedule: '02:00', storage: 'shared' }]
    const setQuiet = paceControlOf(site)
    const warnings = () =>
      Object.values(site.watchdog.daemon?.state().alerts ?? {})
        .filter(({ name, state }) => state === 'firing' && (CHECK_ALERTS.get(name)?.severity ?? 'info') !== 'info')
        .map(({ key, raised }) => `${key}: ${raised?.sentence}`)
    const passCalmly = async (ms: number) => {
      await site.pass(ms, () => warnings().length > 0)
      expect([...warnings(), ...site.faults], site.diary.slice(-30).join('\n')).toEqual([])
    }
    try {
      setQuiet(true)
      for (const [day, [minutes, ...works]] of Object.entries(ROUTINE).filter(([each]) => Number(each) < DAYS)) {
        await passCalmly(Number(day) * DAY_MS - site.time.nowMs)
        setQuiet(false)
        await passCalmly(2 * MINUTE_MS)
        for (const work of works) void work(site)
        await passCalmly(minutes * MINUTE_MS)
        setQuiet(true)
      }
      await passCalmly(DAYS * DAY_MS - site.time.nowMs)
      const happened = [/WORLD .*scrub/, ...(DAYS > 15 ? [/SENT ssh pve\d reboot/, /SENT .*shutdown/] : [])]
      expect(happened.filter((pattern) => !site.diary.some((line) => pattern.test(line)))).toEqual([])
      expect(site.cluster.nodes.flatMap(({ health }) => health.wokenDisks)).toEqual([])

      // The checks were not blind: a fault is still noticed.
      site.act({ kind: 'disk-fail', host: 'pve1', disk: 'sdb' })
      expect(await site.pass(60 * MINUTE_MS, () => warnings().some((each) => each.startsWith('PveZfs')))).toBe(true)
    } finally {
      site.watchdog.close()
    }
  },
  120_000 + DAYS * 60_000,
)
