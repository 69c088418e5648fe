import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { busyAlertingStatus } from '../../../test/faces/alert-situation.ts'
import { ago, MINUTE, SECOND } from '../../../test/faces/clock.ts'
import { healthyViews } from '../../../test/faces/cluster-situation.ts'
import { FakeAlerting } from '../../../test/faces/fake-alerting.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { followerPair } from '../../../test/faces/pair-situation.ts'
import { startTestServer, type TestServer } from '../../../test/faces/serving.ts'
import { healthySiteState, POLICY, powerCyclingState, stripNow } from '../../../test/faces/situation.ts'
import { UpdatingDaemon } from '../../../test/faces/updating-daemon.ts'
import { onBattery, UPS } from '../../../test/faces/ups-situation.ts'
import { missingPeers, peer } from '../../../test/peers/find-peer.ts'
import { runChild } from '../../io/process/run-child.ts'
import { CHECK_METRICS } from './collect-checks.ts'
import { METRICS } from './table.ts'

let served: TestServer
beforeAll(async () => {
  served = await startTestServer()
})
afterAll(() => served.close())

async function scrape(): Promise<string> {
  const answer = await fetch(`${served.url}/metrics`)
  expect(answer.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8')
  return answer.text()
}

/** Returns the sample lines of one metric, without the common prefix. */
function lines(text: string, name: string): string[] {
  return text
    .split('\n')
    .filter((line) => new RegExp(`^proxmox_watchdog_${name}[{ ]`).test(line))
    .map((line) => line.replace('proxmox_watchdog_', ''))
}

function alerting(over: Partial<ReturnType<typeof busyAlertingStatus>> = {}): FakeAlerting {
  const fake = new FakeAlerting()
  fake.known = busyAlertingStatus(over)
  served.daemon.alerting = fake
  return fake
}

function signs() {
  const rows = [
    ['PveGuestNotStarted', 'home/pve1', true],
    ['PveFenceCountdown', 'home/pve2', false],
    ['PveNodeRebooted', 'home/pve3', true],
    ['PveHaFence', 'home/pve3', true],
  ] as const
  return Object.fromEntries(
    rows.map(([name, subject, holds]) => {
      const key = `${name}/${subject}`
      return [
        key,
        { key, name, subject, state: 'firing' as const, since: ago(MINUTE), raised: { holds, sentence: '' } },
      ]
    }),
  )
}

/** Sets up a situation in which every metric has at least one sample. */
function everything() {
  Object.assign(served.daemon, { pair: followerPair(served.daemon.now(), { lastTransactionDurationMs: 4 }) })
  const images = [{ image: 'nas.lan/app:1', places: [], state: 'exists' }]
  Object.assign(served.daemon, { images: () => ({ checkedMs: 0, report: { images, unread: [] } }) })
  const updating = new UpdatingDaemon()
  const { updateRuns, policy } = updating.night.order('run').installs('pve2').sim.state
  Object.assign(served.daemon, { patchRuns: () => updating.patchRuns() })
  const state = { ...onBattery(powerCyclingState()), updateRuns }
  const resets = () => [{ cluster: 'home', guest: 'qemu/100', counts: { watchdog: 2, probable: 0, recovery: 1 } }]
  Object.assign(served.daemon, { guestWatchdogs: () => ({ resets }) })
  const round = state.liveRound.now
  served.daemon.current = {
    ...state,
    alerts: signs(),
    hosts: {
      ...state.hosts,
      pve1: { host: 'pve1', cycleTimes: [], proofs: [{ at: ago(MINUTE), by: 'test', outlets: [], bootMs: MINUTE }] },
      pve3: { host: 'pve3', cycleTimes: [], lockout: { at: ago(MINUTE), sentence: 'Five cycles did not help.' } },
    },
    liveHosts: {
      ...state.liveHosts,
      pve3: {
        ...(state.liveHosts.pve3 as never as object),
        refusals: [{ code: 'cycle-limit', sentence: 'Five cycles did not help.' }],
      } as never,
    },
    liveRound: { now: { ...(round as NonNullable<typeof round>), storms: { home: ago(SECOND) } } },
    liveDevices: {
      ...state.liveDevices,
      bmc: { ...stripNow({ reachable: false, lastError: { code: 'timeout', sentence: 'No answer.' } }), device: 'bmc' },
    },
    policy: {
      ...POLICY,
      ups: UPS,
      updates: policy.updates,
      devices: [...POLICY.devices, { name: 'bmc', driver: 'fence', slowestCommandMs: 1, outlets: [] }],
    },
  }
  alerting()
  const cluster = new FakeCluster(healthyViews())
  cluster.counted = [
    {
      endpoint: 'https://10.99.0.1:8006',
      section: 'status',
      calls: 9,
      bytes: 1,
      errors: { timeout: 1 },
      lastDurationMs: 50,
    },
  ]
  served.daemon.watched = [cluster]
  served.daemon.report('refused', 'A guard holds.', { host: 'pve3', guards: ['cycle-limit', 'storm'] })
  served.daemon.report('cycle-begun', 'The power is being cut.', { host: 'pve2' })
  served.daemon.report('cycle-would-begin', 'In mode act it would be.', { host: 'pve1' })
}

describe('metrics', () => {
  it('the metrics show the state of each host', async () => {
    served.daemon.current = powerCyclingState()
    const text = await scrape()
    expect(lines(text, 'host_up')).toEqual([
      'host_up{host="pve1",cluster="home"} 1',
      'host_up{host="pve2",cluster="home"} 0',
      'host_up{host="pve3",cluster="home"} 1',
      'host_up{host="pve4",cluster="home"} 1',
      'host_up{host="nas",cluster="storage"} 1',
    ])
    expect(lines(text, 'host_verdict').filter((line) => line.includes('pve2'))).toEqual([
      'host_verdict{host="pve2",cluster="home",verdict="up"} 0',
      'host_verdict{host="pve2",cluster="home",verdict="wedged"} 0',
      'host_verdict{host="pve2",cluster="home",verdict="down"} 1',
      'host_verdict{host="pve2",cluster="home",verdict="unknown"} 0',
    ])
    expect(lines(text, 'host_consecutive_failures')[1]).toBe('host_consecutive_failures{host="pve2",cluster="home"} 8')
    expect(lines(text, 'host_outage_power_cycles')[1]).toBe('host_outage_power_cycles{host="pve2",cluster="home"} 2')
    expect(text).toContain(
      'proxmox_watchdog_outlet_on{device="strip",outlet="1",label="pve2",host="pve2",cluster="home"} 0',
    )
    expect(text).toContain(
      'proxmox_watchdog_outlet_owed_on{device="strip",outlet="1",label="pve2",host="pve2",cluster="home"} 1',
    )
    expect(text).toContain('proxmox_watchdog_power_operations{kind="cycle",barrier="holding"} 1')
    expect(text).toContain(
      'proxmox_watchdog_probe_duration_seconds{host="pve1",cluster="home",channel="icmp",kind="icmp"} 0.0004',
    )
    expect(text).toContain('proxmox_watchdog_mode_info{mode="act"} 1')
  })

  it('event counters start at 0 and count events', async () => {
    served.daemon.current = healthySiteState()
    expect(lines(await scrape(), 'host_power_cycles_total')[0]).toBe(
      'host_power_cycles_total{host="pve1",cluster="home"} 0',
    )
    served.daemon.report('cycle-begun', 'x', { host: 'pve1' })
    served.daemon.report('refused', 'x', { host: 'pve1', guards: ['storm'] })
    served.daemon.report('refused', 'x', { host: 'pve1', guards: ['storm', 'paused'] })
    await scrape()
    const text = await scrape()
    expect(lines(text, 'host_power_cycles_total')[0]).toBe('host_power_cycles_total{host="pve1",cluster="home"} 1')
    expect(lines(text, 'guard_refusals_total')).toEqual([
      'guard_refusals_total{host="pve1",cluster="home",guard="storm"} 2',
      'guard_refusals_total{host="pve1",cluster="home",guard="paused"} 1',
    ])
    expect(text).toContain('proxmox_watchdog_events_total{code="refused",severity="info"} 2')
  })

  it('a removed host leaves no series behind', async () => {
    served.daemon.current = healthySiteState({ policy: { ...POLICY, hosts: POLICY.hosts.slice(1) } })
    expect(await scrape()).not.toContain('host="pve1"')
  })

  it('the mode metric shows a forced dry-run regardless of the configured mode', async () => {
    served.daemon.current = healthySiteState({
      meta: { meta: { key: 'meta', epoch: 1, nextId: 1, forcedDryRun: 'The state was lost.' } },
    })
    expect(await scrape()).toContain('proxmox_watchdog_mode_info{mode="dry-run"} 1')
  })

  it('a host that was turned off on purpose is marked as hands-off', async () => {
    const requests = {
      c: {
        ...(powerCyclingState().requests['claim-3'] as NonNullable<
          ReturnType<typeof powerCyclingState>['requests'][string]
        >),
        id: 'c',
      },
    }
    served.daemon.current = healthySiteState({
      requests: { c: { ...requests.c, purpose: 'maintenance', goal: 'hands-off' } },
    })
    expect(lines(await scrape(), 'host_hands_off')[1]).toBe('host_hands_off{host="pve2",cluster="home"} 1')
    served.daemon.current = healthySiteState({ requests })
    expect(lines(await scrape(), 'host_hands_off')[1]).toBe('host_hands_off{host="pve2",cluster="home"} 0')
  })

  it('two concurrent scrapes get the same complete text', async () => {
    served.daemon.current = powerCyclingState()
    const texts = await Promise.all(Array.from({ length: 8 }, scrape))
    for (const text of texts) expect(lines(text, 'host_up')).toHaveLength(5)
  })

  it('conditions found in node journals are exported for as long as they last', async () => {
    const state = served.daemon.current
    served.daemon.current = { ...state, alerts: signs() }
    const text = await scrape()
    served.daemon.current = state
    expect(lines(text, 'node_\\w+')).toEqual([
      'node_guests_not_started{cluster="home",node="pve1"} 1',
      'node_fence_countdown{cluster="home",node="pve2"} 0',
      'node_rebooted_unexpectedly{cluster="home",node="pve3"} 1',
    ])
  })

  it('the metrics show the delivery of alerts', async () => {
    alerting()
    const text = await scrape()
    expect(lines(text, 'alerts_firing')).toEqual([
      'alerts_firing{severity="info"} 0',
      'alerts_firing{severity="warning"} 2',
      'alerts_firing{severity="critical"} 1',
      'alerts_firing{severity="emergency"} 0',
    ])
    expect(lines(text, 'alert_inbox_size')).toEqual(['alert_inbox_size 4'])
    const chat = 'channel="chat",type="discord"'
    expect(lines(text, 'channel_up')[1]).toBe(`channel_up{${chat}} 0`)
    expect(lines(text, 'channel_queue_length')[1]).toBe(`channel_queue_length{${chat}} 17`)
    expect(lines(text, 'channel_oldest_queued_age_seconds')).toEqual([
      'channel_oldest_queued_age_seconds{channel="phone",type="ntfy"} 0',
      `channel_oldest_queued_age_seconds{${chat}} 10800`,
      'channel_oldest_queued_age_seconds{channel="console",type="command"} 0',
    ])
    expect(lines(text, 'channel_dead_letters')[1]).toBe(`channel_dead_letters{${chat}} 2`)
    expect(lines(text, 'channel_last_delivered_timestamp_seconds')).toHaveLength(2)
    expect(text).toContain(`channel_deliveries_total{${chat},result="server-error"} 31`)
    expect(text).toContain(`channel_deliveries_total{${chat},result="delivered"} 42`)
    expect(text).toContain(`channel_deliveries_total{${chat},result="rate-limited"} 0`)
    expect(text).toContain('hook_requests_total{hook="alertmanager",result="accepted"} 9')
    expect(text).toContain('hook_requests_total{hook="generic",result="too-large"} 0')
  })

  it('the metrics show when the last drill ran and succeeded', async () => {
    const started = ago(6 * 60 * MINUTE).wallMs / 1000
    alerting()
    const failed = await scrape()
    expect(lines(failed, 'drill_success')).toEqual(['drill_success 0'])
    expect(lines(failed, 'drill_last_run_timestamp_seconds')).toEqual([`drill_last_run_timestamp_seconds ${started}`])
    expect(lines(failed, 'drill_last_success_age_seconds')).toEqual(['drill_last_success_age_seconds 108000'])
    expect(lines(failed, 'drill_leg_success')).toContain('drill_leg_success{channel="prometheus"} 0')
    expect(lines(failed, 'drill_leg_latency_seconds')).toContain('drill_leg_latency_seconds{channel="phone"} 0.812')
    alerting({ drill: { startedMs: started * 1000, ok: true, legs: [] } })
    expect(lines(await scrape(), 'drill_last_success_age_seconds')).toEqual(['drill_last_success_age_seconds 21600'])
    alerting({ drill: undefined, lastSuccessfulDrillAtMs: undefined, drillDueAtMs: undefined })
    expect(await scrape()).not.toMatch(/^proxmox_watchdog_drill/m)
  })

  it('the metrics show incoming and outgoing heartbeats', async () => {
    alerting()
    const text = await scrape()
    expect(lines(text, 'heartbeat_out_up')).toEqual([
      'heartbeat_out_up{heartbeat="healthchecks",type="healthchecks"} 1',
      'heartbeat_out_up{heartbeat="attic",type="watchdog"} 0',
    ])
    expect(lines(text, 'heartbeat_in_state').filter((line) => line.includes('prometheus'))).toEqual([
      'heartbeat_in_state{heartbeat="prometheus",state="waiting"} 0',
      'heartbeat_in_state{heartbeat="prometheus",state="well"} 0',
      'heartbeat_in_state{heartbeat="prometheus",state="ill"} 0',
      'heartbeat_in_state{heartbeat="prometheus",state="missing"} 1',
    ])
    expect(lines(text, 'heartbeat_in_last_timestamp_seconds')).toHaveLength(2)
  })

  it('there are no alert metrics if alerting is not running', async () => {
    served.daemon.alerting = undefined
    expect(await scrape()).not.toMatch(/^proxmox_watchdog_(?:alert|channel|hook|heartbeat|drill)/m)
  })

  it('every metric has a sample in a complete situation', async () => {
    everything()
    const text = await scrape()
    // The metrics of checks need readings, and are tested with their checks.
    const names = Object.keys(METRICS).filter((name) => !(name in CHECK_METRICS))
    expect(names.filter((name) => !new RegExp(`^${name}[{ ]`, 'm').test(text))).toEqual([])
  })

  it('a scrape of a thousand hosts is fast', async () => {
    const hosts = Array.from({ length: 1000 }, (_, index) => ({ ...POLICY.hosts[0]!, name: `node${index}` }))
    served.daemon.current = healthySiteState({ policy: { ...POLICY, hosts } })
    const text = await scrape()
    expect(lines(text, 'host_up')).toHaveLength(1000)
  })
})

const missing = missingPeers('promtool')
if (missing !== undefined) console.warn(`skipped: promtool check metrics, because ${missing}`)

describe.skipIf(missing !== undefined)('promtool check metrics', () => {
  it('promtool finds no problem in the metrics', async () => {
    const promtool = peer('promtool')
    everything()
    const checked = await runChild({
      command: 'path' in promtool ? promtool.path : 'promtool',
      args: ['check', 'metrics'],
      stdin: await scrape(),
      timeoutMs: 30_000,
    })
    expect(checked.stdout + checked.stderr).toBe('')
    expect(checked.termination).toEqual({ kind: 'exited', exitCode: 0 })
  })
})
