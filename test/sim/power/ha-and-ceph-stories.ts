import { expect } from 'vitest'
import { OLD_CEPH_FLAGS } from '../../../src/core/migration/rows/power-outages.ts'
import { upgradeRow } from '../../../src/core/migration/rows/upgrade.ts'
import type { ClusterProgress, HostProgress, PowerOutage } from '../../../src/core/state/features/ups.ts'
import { about, comesBack, HOUR, haTwo, MINUTE, night, story, three } from './story.ts'

/** Rewrites the clusters of a power failure as an earlier version would have stored them. */
function left(outage: PowerOutage, edit: (cluster: ClusterProgress) => ClusterProgress): PowerOutage {
  const clusters = Object.entries(outage.clusters).map(([name, cluster]) => [name, edit(cluster)] as const)
  return { ...outage, clusters: Object.fromEntries(clusters) }
}

about('HA', () => {
  story('on two nodes releases its watchdogs before the second node shuts down, and is armed again', () => {
    const site = night({ world: haTwo })
    site.world.mains(false)
    site.run(12 * MINUTE)
    expect(site.when('power-ha-quiet')).toBeLessThan(site.when('power-node-shutting-down', 'pve2'))
    expect(site.world.hosts.pve1?.state).toBe('up')
    site.run(10 * MINUTE)
    comesBack(site)
    expect(site.has('power-ha-armed')).toBe(true)
  })

  story(
    'that cannot release its watchdogs makes the secondary node wait, and both shut down together without a fence',
    () => {
      const site = night({ world: { ...haTwo, haMethod: 'none' } })
      site.world.mains(false)
      site.run(12 * MINUTE)
      expect(site.has('power-ha-refused') && site.has('power-stage-deferred')).toBe(true)
      expect(site.has('power-node-shutting-down')).toBe(false)
      site.run(15 * MINUTE)
      expect(site.has('power-node-off', 'pve1') && site.has('power-node-off', 'pve2')).toBe(true)
      comesBack(site)
    },
  )

  story('is armed again if mains returns before the node shuts down', () => {
    const site = night({ world: haTwo })
    site.world.mains(false)
    expect(site.until(() => site.has('power-ha-quiet'), 12 * MINUTE)).toBe(true)
    comesBack(site)
  })

  story('is armed again even if mains fails once more while it is being armed', () => {
    const site = night({ world: haTwo })
    site.world.mains(false)
    site.run(25 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.actions.at(-1)?.do === 'arm-ha', HOUR)).toBe(true)
    site.world.mains(false)
    site.run(MINUTE)
    site.world.mains(true)
    comesBack(site)
  })

  story('and Ceph are prepared: the Ceph flag is set before the first node shuts down, and cleared at the end', () => {
    const site = night({ world: { ...three, ceph: true } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-node-shutting-down'), 12 * MINUTE)).toBe(true)
    expect([...site.world.cephFlags]).toEqual(['noout'])
    site.run(20 * MINUTE)
    comesBack(site)
  })

  story('that can only ignore its services holds its watchdogs for ten minutes more, and the first node waits', () => {
    const stages = [
      { name: 'secondaries', afterMs: 5 * 60_000, shedTags: [], hosts: ['pve2'] },
      { name: 'last', afterMs: 40 * 60_000, shedTags: [], hosts: ['pve1'] },
    ]
    const site = night({ world: { ...haTwo, haMethod: 'ignore', batteryS: 7_200 }, ups: { stages } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    expect(site.when('power-ha-letting-go')).toBeLessThan(12 * MINUTE)
    expect(site.when('power-ha-quiet')).toBeGreaterThan(20 * MINUTE)
    expect(site.when('power-node-shutting-down', 'pve2')).toBeGreaterThanOrEqual(site.when('power-ha-quiet'))
    expect(site.has('power-node-off', 'pve2')).toBe(true)
    expect(site.world.hosts.pve1?.state).toBe('up')
    site.run(20 * MINUTE)
    comesBack(site)
  })

  story(
    'that holds its watchdogs longer than the battery lasts makes all nodes shut down together, without a fence',
    () => {
      const site = night({ world: { ...haTwo, haMethod: 'ignore', batteryS: 900 } })
      site.world.mains(false)
      site.run(20 * MINUTE)
      expect(site.has('power-ha-quiet')).toBe(false)
      expect(site.has('power-node-off', 'pve1') && site.has('power-node-off', 'pve2')).toBe(true)
      comesBack(site)
    },
  )

  story('that ignores its services manages them again if mains returns before its watchdogs are released', () => {
    const site = night({ world: { ...haTwo, haMethod: 'ignore' } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-ha-letting-go'), 12 * MINUTE)).toBe(true)
    comesBack(site)
    expect(site.actions.some((action) => action.do === 'shutdown-node')).toBe(false)
    expect(site.world.ha).toBe('managing')
  })

  story('does not reset a node on mains power when the other nodes shut down', () => {
    const hosts = [
      { name: 'pve1', unit: 'a' },
      { name: 'pve2', unit: 'b' },
      { name: 'pve3', unit: 'b' },
    ]
    const guests = [{ id: 'qemu/100', host: 'pve1', ha: true }]
    const stages = [{ name: 'all', afterMs: 5 * 60_000, shedTags: [], hosts: ['pve2', 'pve3'] }]
    const site = night({ world: { hosts, guests, haMethod: 'ignore', batteryS: 7_200 }, ups: { stages } })
    site.world.mains(false, 'b')
    site.run(40 * MINUTE)
    expect(site.has('power-node-off', 'pve2') && site.has('power-node-off', 'pve3')).toBe(true)
    expect(site.world.guests['qemu/100']?.running).toBe(true)
    comesBack(site)
  })

  story('that an earlier version wrongly considered idle is checked again after the upgrade', () => {
    const site = night({ world: { ...haTwo, haMethod: 'ignore', batteryS: 7_200 } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-ha-letting-go'), 12 * MINUTE)).toBe(true)
    site.upgrade((outage) => {
      const before = left(outage, ({ haFollowedAt: _, ...cluster }) => ({ ...cluster, ha: 'quiet' }))
      const { stages, hosts } = before
      const pve2 = { ...(hosts.pve2 as HostProgress), step: 'stopping-guests' as const }
      const begun = stages.map((stage, index) => (index === 0 ? { ...stage, committedAt: pve2.since } : stage))
      return { ...before, stages: begun, hosts: { ...hosts, pve2 } }
    })
    site.run(30 * MINUTE)
    comesBack(site)
  })
})

about('Ceph', () => {
  story('keeps serving reads and writes for the guests that still run', () => {
    const stages = [{ name: 'all', afterMs: 5 * 60_000, shedTags: [], hosts: ['pve3'] }]
    const site = night({ world: { ...three, ceph: true, batteryS: 7_200 }, ups: { stages } })
    site.world.mains(false)
    site.run(40 * MINUTE)
    expect([site.world.hosts.pve3?.state, ...site.world.cephFlags]).toEqual(['off', 'noout'])
    comesBack(site)
  })

  story('that an earlier version paused is unpaused immediately by the newer one, and is healthy in the end', () => {
    const stages = [{ name: 'all', afterMs: 5 * 60_000, shedTags: [], hosts: ['pve3'] }]
    const site = night({ world: { ...three, ceph: true, batteryS: 7_200 }, ups: { stages } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-node-off', 'pve3'), 20 * MINUTE)).toBe(true)
    for (const flag of OLD_CEPH_FLAGS) site.world.cephFlags.add(flag)
    site.upgrade((outage) => {
      const old = left(outage, ({ cephFlags: _, ...cluster }) => ({ ...cluster, ceph: 'set' }))
      return upgradeRow('powerOutages', old) as PowerOutage
    })
    site.run(MINUTE)
    expect([...site.world.cephFlags]).toEqual(['noout'])
    comesBack(site)
  })

  story('keeps the flag that a person has set', () => {
    const site = night({ world: { ...three, ceph: true } })
    site.world.cephFlags.add('noout')
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.outage() === undefined, 3 * HOUR)).toBe(true)
    expect([...site.world.cephFlags]).toEqual(['noout'])
  })
})
