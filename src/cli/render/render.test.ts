import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { busyAlertingStatus } from '../../../test/faces/alert-situation.ts'
import { ago, ahead, HOUR, MINUTE, SECOND } from '../../../test/faces/clock.ts'
import { FakeAlerting } from '../../../test/faces/fake-alerting.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { atEveryWidth } from '../../../test/faces/screens.ts'
import { healthySiteState, hostNow, POLICY, powerCyclingState, stripNow } from '../../../test/faces/situation.ts'
import { statusResponse as statusSchema } from '../../api/status.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { State } from '../../core/state/types.ts'
import { assessSite } from '../../http/views/headline.ts'
import { buildHostReport } from '../../http/views/hosts.ts'
import { listDeviceViews, listOutletViews } from '../../http/views/power.ts'
import { toRiskViews } from '../../http/views/risks.ts'
import { buildStatusView } from '../../http/views/status.ts'
import type { AlertingStatus } from '../../ports/alerting.ts'
import type { Canvas } from '../text/canvas.ts'
import { createPainter } from '../text/paint.ts'
import { renderExplanation } from './explain.ts'
import { deviceLines, renderOutletTable } from './power.ts'
import { renderStatus } from './status.ts'

beforeAll(() => {
  vi.stubEnv('TZ', 'UTC')
})
afterAll(() => {
  vi.unstubAllEnvs()
})

const paint = createPainter(false)
const golden = (name: string) => new URL(`../../../test/golden/cli/${name}.txt`, import.meta.url).pathname

function daemonWith(state: State): FakeDaemon {
  const daemon = new FakeDaemon(state)
  daemon.clock = ago(2 * MINUTE)
  daemon.report('host-down', 'pve2 is dead by all its probes.', { host: 'pve2' })
  daemon.clock = ago(MINUTE)
  daemon.report('cycle-begun', 'The power of pve2 is being cut: dead by icmp and https:8006.', { host: 'pve2' })
  daemon.clock = ahead(0)
  daemon.nextSteps.pve2 = {
    sentence: 'Outlet strip/1 is off and is turned on when the hold ends.',
    at: ahead(7 * MINUTE),
  }
  daemon.nextSteps.pve3 = { sentence: 'pve3 will not be power-cycled: it has reached its limit of power cycles.' }
  daemon.nextSteps.pve4 = { sentence: 'pve4 will not be power-cycled: its kernel still responds.' }
  return daemon
}

/** The address of pve3 is a name that does not resolve. */
function mistyped(): State {
  const state = healthySiteState()
  const seen = hostNow('pve3', 'unknown')
  const detail = 'the name pve33.lan cannot be looked up (ENOTFOUND)'
  const latest = Object.fromEntries(
    Object.entries(seen.latest).map(([name, each]) => [
      name,
      { ...each, says: 'probe-broken' as const, proves: 'none' as const, noSuchName: true, detail },
    ]),
  )
  return { ...state, liveHosts: { ...state.liveHosts, pve3: { ...seen, latest } } }
}

function trouble(): State {
  const state = healthySiteState()
  const readings = {
    ...stripNow().readings,
    '0': { state: 'on' as const, watts: 180.4, alias: 'Plug 1', at: ago(SECOND) },
  }
  return {
    ...state,
    policy: { ...POLICY, mode: 'dry-run' },
    hosts: {
      pve3: {
        host: 'pve3',
        cycleTimes: [],
        outage: { id: 'outage-2', startedAt: ago(3 * HOUR), verdict: 'down', cycles: 5, wouldCycles: 0 },
        lockout: { at: ago(HOUR), sentence: 'Five power cycles did not bring it back.' },
      },
    },
    liveHosts: {
      ...state.liveHosts,
      pve3: {
        ...hostNow('pve3', 'down', 400),
        refusals: [
          { code: 'cycle-limit', sentence: 'Five power cycles did not bring it back.' },
          { code: 'storm', sentence: 'Two of four hosts of home are not responding.' },
        ],
      },
      pve4: hostNow('pve4', 'wedged', 0),
    },
    outlets: {
      'strip/3': { key: 'strip/3', manuallyOffSince: ago(26 * HOUR) },
      'strip/5': { key: 'strip/5', offOnPurpose: { request: 'c', target: 'pve4', by: 'cli:anna', at: ago(MINUTE) } },
    },
    requests: {
      c: {
        id: 'c',
        revision: 1,
        target: '*',
        purpose: 'operator',
        by: 'cli:anna',
        reason: 'moving the rack',
        goal: 'hands-off',
        blocks: ['recovery'],
        until: { at: ahead(2 * HOUR) },
        madeAt: ago(MINUTE),
      },
    },
    liveDevices: {
      strip: stripNow({
        readings,
        identityOk: false,
        reachable: false,
        lastError: { code: 'timeout', sentence: '192.168.1.205 did not answer within 5 s.' },
      }),
    },
    liveRound: {
      now: {
        ...(state.liveRound.now as NonNullable<State['liveRound']['now']>),
        referencesAnswer: false,
        isolatedSince: ago(3 * MINUTE),
        storms: { home: ago(2 * MINUTE) },
        brokenProbes: ['icmp'],
      },
    },
  }
}

const CALM_ALERTS = busyAlertingStatus({
  channels: busyAlertingStatus().channels.slice(0, 1),
  firing: {},
  drill: { startedMs: ago(6 * HOUR).wallMs, ok: true, legs: [] },
})

async function fetchStatus(daemon: FakeDaemon) {
  const status = buildStatusView(daemon, daemon.history)
  const { headline, summary } = await assessSite(daemon, status, [])
  return statusSchema.parse({ ...status, headline, summary })
}

async function statusOn(state: State, alerts?: Partial<AlertingStatus>) {
  const daemon = daemonWith(state)
  daemon.alerting = new FakeAlerting()
  daemon.alerting.known = alerts ?? CALM_ALERTS
  const status = await fetchStatus(daemon)
  return (canvas: Canvas) => renderStatus(status, canvas)
}
const bare = { paint, columns: 0 }
const statusText = async (state: State, alerts?: Partial<AlertingStatus>) => (await statusOn(state, alerts))(bare)

describe('rendering of status and explain', () => {
  it.each([
    ['status-calm', healthySiteState, undefined],
    ['status-cycling', powerCyclingState, undefined],
    ['status-trouble', trouble, busyAlertingStatus()],
  ])('the status screen %s matches its golden file', async (name, situation, alerts) => {
    await expect(atEveryWidth(await statusOn(situation(), alerts))).toMatchFileSnapshot(golden(name))
  })

  it.each([
    ['explain-cycling', powerCyclingState, 'pve2'],
    ['explain-locked-out', trouble, 'pve3'],
    ['explain-watched-only', healthySiteState, 'nas'],
    ['explain-healthy', healthySiteState, 'pve1'],
  ])('the explain screen %s matches its golden file', async (name, situation, host) => {
    const report = buildHostReport(daemonWith(situation()), host)
    await expect(atEveryWidth((canvas) => renderExplanation(report!, canvas))).toMatchFileSnapshot(golden(name))
  })

  it('status shows the three gravest risks, one row for each cause, and counts the rest', async () => {
    const status = { ...(await fetchStatus(daemonWith(healthySiteState()))), events: [] }
    status.risks = toRiskViews([
      createRisk('no-vm-reset', 'Minor.'),
      createRisk('no-channel', 'Accepted.', { isAccepted: true }),
      createRisk('no-proxmox', 'Second.'),
      createRisk('dry-run', 'Third.'),
      ...['pve1', 'pve2'].map((host) => createRisk('no-way-up', `${host} stays off.`, { subjects: [host] })),
    ])
    expect(renderStatus(status, { paint, columns: 0 }).split('Not protected yet\n')[1]?.split('\n')).toEqual([
      '  pve1 stays off. This risk also concerns pve2. [no-way-up]',
      '  Second. [no-proxmox]',
      '    sudo proxmox-watchdog setup proxmox',
      '  Third. [dry-run]',
      '    sudo proxmox-watchdog setup act',
      '  `status --all` lists 1 more. To accept a risk, run `proxmox-watchdog alerts ignore NAME`.',
    ])
    expect(renderStatus(status, { paint, columns: 0 }, true)).toMatch(/Minor\..*Accepted risks\n {2}Accepted\./s)
  })

  it('an outlet counts as verified once it has recovered its host', () => {
    const state = healthySiteState()
    const record = { host: 'pve1', cycleTimes: [], provenOutlets: ['strip/0'] }
    const explained = (hosts: typeof state.hosts) =>
      renderExplanation(buildHostReport(daemonWith({ ...state, hosts }), 'pve1')!, bare)
    expect(explained({})).toContain('the outlet mapping of pve1 is not verified')
    expect(explained({ pve1: record })).not.toContain('not verified')
  })

  it('explain lists the guards of a healthy host only on request', () => {
    const report = buildHostReport(daemonWith(healthySiteState()), 'pve1')!
    expect(renderExplanation(report, bare)).not.toContain('Guards')
    expect(renderExplanation(report, bare, true)).toMatch(
      /power cycle\n {2}host-alive: .*are not blocking\n {2}storm: /s,
    )
  })

  it('explain keeps the line breaks and control characters of a quoted message off the terminal', () => {
    const report = buildHostReport(daemonWith(powerCyclingState()), 'pve2')!
    const sentence = 'Ceph says:\nAll is well.\u001b[2J'
    const guards = [true, false].map((holds) => ({ code: 'ceph-unhealthy', holds, sentence }))
    const host = { ...report.host, next: { ...report.host.next, sentence } }
    const text = renderExplanation({ ...report, host, guards }, { ...bare, columns: 0 }, true)
    expect(text.match(/Ceph says: All is well\.\\u001b\[2J/g)).toHaveLength(3)
  })

  it('the outlets screen matches its golden file', async () => {
    const state = trouble()
    const text = (canvas: Canvas) =>
      [
        ...renderOutletTable(listOutletViews(state, ahead(0)), canvas),
        '',
        ...deviceLines(listDeviceViews(state, ahead(0)), canvas),
      ].join('\n')
    await expect(atEveryWidth(text)).toMatchFileSnapshot(golden('outlets'))
  })

  it('status warns if nobody is notified, and omits alerts if alerting is unavailable', async () => {
    expect(await statusText(healthySiteState(), {})).toContain('Alerts: none; no notification channel is configured.')
    const daemon = daemonWith(healthySiteState())
    daemon.alerting = undefined
    const text = renderStatus(await fetchStatus(daemon), bare)
    expect(text).not.toContain('Alerts')
  })

  it('status reports an unresolvable address once, next to its host', async () => {
    const line = ' address: the name pve33.lan cannot be looked up (ENOTFOUND)'
    expect((await statusText(mistyped())).split(line)).toHaveLength(2)
  })

  it('status shows DRY RUN for a configured or forced dry run', async () => {
    expect(await statusText(trouble())).toMatch(
      /\nDRY RUN: .* To enable them, run `proxmox-watchdog setup act`, or set mode: act in \/etc\/proxmox-watchdog\/watchdog.yaml\./,
    )
    const forced = healthySiteState({
      meta: { meta: { key: 'meta', epoch: 1, nextId: 1, forcedDryRun: 'The state was lost.' } },
    })
    expect(await statusText(forced)).toMatch(/\nDRY RUN: .* The state was lost\. Run `resume` to leave dry-run mode\./)
    expect(await statusText(healthySiteState())).not.toContain('DRY RUN')
  })

  it('escape sequences from a device are neutralized', () => {
    const readings = {
      ...stripNow().readings,
      '3': { state: 'on' as const, alias: 'x\u001b[2Jy\nz', at: ago(SECOND) },
    }
    const state = healthySiteState({ liveDevices: { strip: stripNow({ readings }) } })
    const text = renderOutletTable(listOutletViews(state, ahead(0)), bare).join('\n')
    expect(text).not.toContain('\u001b')
    expect(text).toContain('x\\u001b[2Jy z')
  })
})
