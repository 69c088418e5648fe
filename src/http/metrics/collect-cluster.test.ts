import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { cutOffViews, failure, healthyViews, nodeDownViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { startTestServer, type TestServer } from '../../../test/faces/serving.ts'
import type { ClusterViews, NodeView } from '../../core/cluster/types.ts'

let served: TestServer
beforeAll(async () => {
  served = await startTestServer()
})
afterAll(() => served.close())

async function scrape(views: ClusterViews, counted: FakeCluster['counted'] = []): Promise<string> {
  const cluster = new FakeCluster(views)
  cluster.counted = counted
  served.daemon.watched = [cluster]
  return (await fetch(`${served.url}/metrics`)).text()
}

/** Returns the samples of one metric, keyed by their labels other than the cluster. */
function samples(text: string, name: string): Record<string, number> {
  const lines = text.split('\n').filter((line) => line.startsWith(`${name}{`))
  return Object.fromEntries(
    lines.map((line) => {
      const [, labels = '', value] = /^\w+\{cluster="home",?(.*)\} (\S+)$/.exec(line) ?? []
      return [labels, Number(value)]
    }),
  )
}
const of = (text: string, name: string) => samples(text, `proxmox_watchdog_cluster_${name}`)

describe('metrics of a healthy cluster', () => {
  it('the metrics of a healthy cluster show the quorum margin', async () => {
    const text = await scrape(healthyViews())
    const single = (name: string) => of(text, name)['']
    expect(single('quorate')).toBe(1)
    // With three nodes and an LMS QDevice of two votes, 5 votes are expected and 3 are needed, so any two nodes may
    // fail.
    expect(['votes_expected', 'votes_needed', 'votes_present', 'quorum_margin'].map(single)).toEqual([5, 3, 5, 2])
    expect(single('qdevice_up')).toBe(1)
    expect(single('views_agree')).toBe(1)
    expect(single('ha_armed')).toBe(1)
    expect(of(text, 'view_age_seconds')).toEqual({ 'node="pve1"': 4, 'node="pve2"': 5, 'node="pve3"': 6 })
    expect(of(text, 'losing_costs_quorum')).toEqual({ 'node="pve1"': 0, 'node="pve2"': 0, 'node="pve3"': 0 })
  })

  it('the metrics of a healthy cluster cover guests, storages, backups, replication and nodes', async () => {
    const text = await scrape(healthyViews())
    expect(of(text, 'guest_running')['guest="qemu/101",name="db1",node="pve2"']).toBe(1)
    expect(of(text, 'ha_service_state')['service="vm:100",node="pve1",state="error"']).toBe(1)
    expect(of(text, 'ha_service_state')['service="vm:100",node="pve1",state="started"']).toBe(0)
    expect(of(text, 'guest_backed_up')).toMatchObject({ 'guest="qemu/100"': 1, 'guest="qemu/102"': 0 })
    // The backup of qemu/101 failed, and the other guests have no known backup.
    expect(of(text, 'backup_age_seconds')).toEqual({ 'guest="qemu/100"': 35_760 })
    expect(of(text, 'storage_active')['node="pve1",storage="local"']).toBe(1)
    expect(of(text, 'storage_used_ratio')['node="pve2",storage="local"']).toBeCloseTo(0.1356, 3)
    expect(of(text, 'replication_failures')).toEqual({ 'job="100-0"': 0, 'job="101-0"': 3 })
    expect(of(text, 'replication_age_seconds')).toEqual({ 'job="100-0"': 700 })
    expect(of(text, 'replication_on_hold')).toEqual({ 'job="100-0"': 0, 'job="101-0"': 0 })
    expect(of(text, 'updates_pending')).toEqual({ 'node="pve1"': 1, 'node="pve2"': 1 })
    expect(samples(text, 'node_reboot_required')).toEqual({ 'node="pve1"': 0, 'node="pve2"': 1, 'node="pve3"': 0 })
    expect(of(text, 'time_skew_seconds')['node="pve3"']).toBeCloseTo(1.4, 6)
    expect(Object.keys(of(text, 'certificate_expiry_timestamp_seconds'))).toHaveLength(3)
  })

  it('replication is marked as on hold if its node is in maintenance or under manual control', async () => {
    const healthy = healthyViews()
    const viewsWith = (maintenanceWanted: readonly string[]): ClusterViews => {
      const views = Object.values(healthy.views).map(({ replication, ha, ...view }): [string, NodeView] => {
        const jobs = replication?.value.map((job) => (job.id === '101-0' ? { ...job, target: 'pve3' } : job)) ?? []
        const read = { ha: ha && { ...ha, value: { ...ha.value, maintenanceWanted } } }
        return [view.node, { ...view, ...read, replication: replication && { ...replication, value: jobs } }]
      })
      return { ...healthy, views: Object.fromEntries(views) }
    }
    const text = await scrape(viewsWith(['pve3']))
    expect(of(text, 'replication_on_hold')).toEqual({ 'job="100-0"': 0, 'job="101-0"': 1 })
    const before = served.daemon.current
    const request = {
      id: 'c',
      target: 'pve1',
      purpose: 'maintenance',
      goal: 'hands-off',
      by: 'op',
      reason: 'disks',
    } as const
    const until = { at: served.daemon.clock }
    const requests = {
      ...before.requests,
      c: { ...request, revision: 1, blocks: [], until, madeAt: served.daemon.clock },
    }
    served.daemon.current = { ...before, requests }
    expect(of(await scrape(viewsWith([])), 'replication_on_hold')).toEqual({ 'job="100-0"': 1, 'job="101-0"': 0 })
    served.daemon.current = before
  })

  it('the cluster metrics show the number, errors and duration of API calls', async () => {
    const stat = { endpoint: 'https://10.99.0.1:8006', section: 'status', calls: 9, bytes: 1, lastDurationMs: 52 }
    const text = await scrape(healthyViews(), [{ ...stat, errors: { timeout: 2 } }])
    const labels = 'endpoint="https://10.99.0.1:8006",section="status"'
    expect(of(text, 'api_calls_total')).toEqual({ [labels]: 9 })
    expect(of(text, 'api_errors_total')).toEqual({ [`${labels},code="timeout"`]: 2 })
    expect(of(text, 'api_call_duration_seconds')).toEqual({ [labels]: 0.052 })
  })
})

describe('metrics of a cluster in trouble', () => {
  it('the cluster metrics show an offline node and omit its unknown values', async () => {
    const text = await scrape(nodeDownViews())
    expect(of(text, 'node_online')).toEqual({ 'node="pve1"': 1, 'node="pve2"': 1, 'node="pve3"': 0 })
    expect(Object.keys(of(text, 'losing_costs_quorum'))).toEqual(['node="pve1"', 'node="pve2"'])
    expect(of(text, 'storage_active')).not.toHaveProperty('node="pve3",storage="local"')
    expect(of(text, 'view_age_seconds')['node="pve3"']).toBe(186)
    expect(of(text, 'views_agree')['']).toBe(1)
  })

  it('the cluster metrics show that views differ if a node is cut off', async () => {
    const text = await scrape(cutOffViews())
    expect(of(text, 'views_agree')['']).toBe(0)
    expect(of(text, 'quorate')['']).toBe(1)
    expect(of(text, 'node_online')['node="pve3"']).toBe(0)
  })

  it('quorate is 0 if every responding node has lost quorum, and metrics that need quorum are omitted', async () => {
    const { pve3 } = cutOffViews().views
    const text = await scrape({ ...cutOffViews(), views: { pve3: pve3! } })
    expect(of(text, 'quorate')['']).toBe(0)
    for (const name of ['quorum_margin', 'node_online', 'guest_running', 'storage_active', 'views_agree']) {
      expect(of(text, name), name).toEqual({})
    }
  })

  it('the freshness of cluster metrics depends on the poll interval', async () => {
    const later = { ...served.daemon.clock, monoMs: served.daemon.clock.monoMs + 150_000 }
    const before = served.daemon.clock
    served.daemon.clock = later
    const fast = new FakeCluster(healthyViews())
    const slow = new FakeCluster({ ...healthyViews(), cluster: 'slow' })
    slow.pollMs = 60_000
    served.daemon.watched = [fast, slow]
    const text = await (await fetch(`${served.url}/metrics`)).text()
    served.daemon.clock = before
    expect(text).not.toContain('proxmox_watchdog_cluster_quorate{cluster="home"}')
    expect(text).toContain('proxmox_watchdog_cluster_quorate{cluster="slow"} 1')
  })

  it('there are no cluster metrics before the first response', async () => {
    const unreached = { 'https://10.99.0.1:8006': failure('unreachable', 'x') }
    expect(await scrape({ cluster: 'home', views: {}, unreached })).not.toMatch(/^proxmox_watchdog_cluster_/m)
  })
})
