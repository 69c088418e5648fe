import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { ago, HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { atEveryWidth } from '../../../test/faces/screens.ts'
import type { AuditFinding, NodeWatchdogStatusResponse } from '../../api/audit.ts'
import type { Event } from '../../api/events.ts'
import { parseStateSnapshot } from '../../api/state-snapshot.ts'
import type { UpsStatusResponse } from '../../api/ups.ts'
import { previewNextDecision } from '../../core/plan/plan.ts'
import type { Forecast } from '../../core/plan/ups/types.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import { toPastTime } from '../../http/views/timestamps.ts'
import type { Canvas } from '../text/canvas.ts'
import { renderAlertmanagerReport } from './alertmanager.ts'
import { renderAudit } from './audit.ts'
import { eventLine } from './events.ts'
import { renderNodeWatchdog } from './node-watchdog.ts'
import { renderPlan } from './plan.ts'
import { renderProxmoxCheck } from './proxmox.ts'
import { renderUps, renderUpsHistory } from './ups.ts'
import { renderUpsPlan } from './ups-plan.ts'

beforeAll(() => {
  vi.stubEnv('TZ', 'UTC')
})
afterAll(() => {
  vi.unstubAllEnvs()
})

const iso = (ms: number) => new Date(ago(ms).wallMs).toISOString()
const since = (ms: number) => toPastTime(ago(ms), NOON)

const fence = (node: string): AuditFinding => ({
  ...{ code: 'self-fence-active', severity: 'info', cluster: 'home', node },
  sentence: `${node} resets itself when it loses quorum for about a minute: HA is active on it.`,
  why: 'This is normal with HA. Keep it in mind before you restart a network switch.',
  remedy: `Before work on its network: proxmox-watchdog node-watchdog disarm ${node} --for 2h.`,
})
const FINDINGS: readonly AuditFinding[] = [
  {
    ...{ code: 'no-drill', severity: 'warning', sentence: 'No drill has tested the channels yet.' },
    why: 'A channel that has not been tested recently may have stopped working.',
    remedy: 'Run `proxmox-watchdog alerts drill` to test every channel.',
  },
  fence('pve1'),
  fence('pve2'),
]

const outage: NonNullable<UpsStatusResponse['outage']> = {
  ...{ id: 'power-1', started: iso(12 * MINUTE), stage: 'on-battery', dryRun: false, guests: [], clusters: [] },
  stages: [
    { name: 'secondaries', begun: since(7 * MINUTE), why: 'on battery for 5 min', committed: true },
    { name: 'last', committed: false, waits: 'until the guests of the stage before are down' },
  ],
  hosts: [
    { host: 'pve1', step: 'running', since: since(12 * MINUTE) },
    {
      host: 'pve2',
      step: 'shutting-down',
      since: since(MINUTE),
      error: 'https://10.0.0.2:8006 did not answer within 10 s.',
    },
  ],
  story: [{ at: iso(7 * MINUTE), sentence: 'Stage secondaries begins: pve2 and pve3 go down, guests first.' }],
}
const UPS: UpsStatusResponse = {
  configured: true,
  units: [
    {
      ...{ name: 'rack', supply: 'battery', since: since(12 * MINUTE), heard: true, status: ['OB', 'DISCHRG'] },
      ...{ chargePercent: 52, runtimeMs: 14 * MINUTE, loadPercent: 33, watts: 330, forcedShutdown: 'none' },
    },
    {
      ...{ name: 'desk', supply: 'unknown', heard: false, status: [], forcedShutdown: 'none' },
      why: 'upsd on 10.0.0.9:3493 did not answer within 5 s.',
    },
  ],
  outage,
  ended: [
    { ...outage, stage: 'over', report: 'UPS rack was on battery for 23 min 5 s, down to 52 %. Nothing was lost.' },
  ],
}

const need = { guests: 2, usualGuestsMs: 5 * MINUTE, nodeMs: 2 * MINUTE, measured: false }
const FORECAST = {
  order: ['pve1 goes last, in stage last, because it runs this watchdog in watchdog (110).'],
  ...{
    isLive: false,
    mode: 'act',
    ends: 'over',
    mainsBackAfterMs: 20 * MINUTE,
    supposed: ['pve1 answers 3 min later'],
  },
  units: [
    {
      ...{
        unit: 'rack',
        chargePercent: 100,
        runtimeMs: 12 * MINUTE,
        watts: 330,
        restRatio: 0.27,
        emptyAfterMs: 720_000,
      },
      loads: ['pve1', 'pve2', 'pve3', 'pve4'].map((host) => ({ host, watts: 60, ratio: 0.18 })),
    },
  ],
  hosts: [
    { host: 'pve1', stage: 'last', offAfterMs: 18 * MINUTE, backAfterMs: 29 * MINUTE, ...need },
    { host: 'pve2', stage: 'secondaries', lostPowerAfterMs: 12 * MINUTE, ...need },
  ],
  clusters: [
    {
      ...{ cluster: 'home', ha: 'disarm' },
      stages: [{ stage: 'secondaries', hosts: ['pve2'], leftVotes: 1, neededVotes: 2 }],
    },
  ],
  timeline: [
    {
      ...{ afterMs: 5 * MINUTE, code: 'ups-stage-begun' },
      sentence: 'Stage secondaries begins (on battery for 5 min): pve2, pve3 and pve4 go down, guests first.',
    },
    { afterMs: 20 * MINUTE, code: 'supposed', sentence: 'Mains is back (assumed).' },
  ],
} as unknown as Forecast
const RISKS = [
  createRisk('too-short', 'pve2 loses its power while it runs: the battery of rack is empty before it is down.', {
    remedy: undefined,
  }),
]

const EVENTS: readonly Event[] = [
  {
    id: 1,
    at: iso(HOUR),
    severity: 'critical',
    code: 'host-down',
    sentence: 'pve2 is dead by all its probes: no answer in 3 rounds.',
  },
  {
    id: 2,
    at: iso(MINUTE),
    severity: 'info',
    code: 'host-recovered',
    sentence: 'pve2 answers again after 12 min (1 power cycle).',
  },
]

const NODE: NodeWatchdogStatusResponse = {
  ...{ cluster: 'home', node: 'pve1', armed: 'armed', online: false, lrm: { state: 'active', watchdog: 'active' } },
  ...{ working: false, steps: [] },
  journal: { mux: 'running', driver: 'Software Watchdog', lrm: 'active', crm: 'unknown', clients: [812] },
  trouble: ['SSH to pve1 is not configured, so that who holds the device is not known.'],
  findings: [fence('pve1')],
}

function plan(canvas: Canvas): string {
  const file = new URL('../../../test/golden/plans/storm-of-two.json', import.meta.url)
  const parsed = parseStateSnapshot(JSON.parse(readFileSync(file, 'utf8')))
  return parsed.ok ? renderPlan(previewNextDecision(parsed.snapshot), canvas) : parsed.messages.join('\n')
}

const way = (receiver: string) => ({ receiver, notifies: true, everyMs: 4 * HOUR })
const trap = {
  ...{ code: 'dead-man-slow', severity: 'warning', path: ['route'], line: 12, column: 5 },
  sentence: 'The dead man is repeated only every 4 hours.',
  impact: 'Whoever waits for it hears of a dead Prometheus after four hours at the earliest.',
  remedy: 'Give it a route of its own with repeat_interval: 1m.',
} as const

const endpoint = {
  ...{ endpoint: 'https://10.0.0.1:8006', ok: false, node: 'pve1', asked: true, code: 'forbidden', version: '9.2.11' },
  ...{ clusterName: 'lab', quorate: true, trust: 'fingerprint' as const, tokenAccepted: true },
  trouble: ['The token may not read the cluster: Sys.Audit on / is missing, which `proxmox role` gives it.'],
} as const

it.each([
  ['audit-widths', (canvas: Canvas) => renderAudit(FINDINGS, canvas)],
  ['ups', (canvas: Canvas) => renderUps(UPS, canvas)],
  ['ups-plan', (canvas: Canvas) => renderUpsPlan(FORECAST, RISKS as never, canvas)],
  ['ups-history', (canvas: Canvas) => renderUpsHistory(UPS, canvas)],
  ['node-watchdog-widths', (canvas: Canvas) => renderNodeWatchdog(NODE, canvas)],
  ['plan', plan],
  [
    'alertmanager',
    (canvas: Canvas) =>
      renderAlertmanagerReport(
        { file: 'alertmanager.yml', findings: [trap as never], deadMan: [way('relay')], critical: [way('pager')] },
        'Watchdog',
        canvas,
      ),
  ],
  [
    'proxmox-check',
    (canvas: Canvas) => {
      const feature = { feature: 'views', wanted: true, missing: [{ path: '/', privilege: 'Sys.Audit' }] } as const
      return renderProxmoxCheck(
        { cluster: 'home', ok: false, endpoints: [endpoint], features: [feature], mend: [] },
        canvas,
      )
    },
  ],
])('the screen %s matches its golden file at every width', async (name, draw) => {
  const file = new URL(`../../../test/golden/cli/${name}.txt`, import.meta.url).pathname
  await expect(atEveryWidth(draw)).toMatchFileSnapshot(file)
})

it('an event on a narrow screen keeps its time and leaves room for its message', () => {
  const paint = (_: unknown, text: string) => text
  const drawn = (columns: number) => EVENTS.map((event) => eventLine(event, { paint, columns }))
  expect(drawn(0)[0]).toBe(
    '2025-03-01 11:00:00  critical  host-down             pve2 is dead by all its probes: no answer in 3 rounds.',
  )
  expect(drawn(60)).toEqual([
    '03-01 11:00  critical: pve2 is dead by all its probes: no\n             answer in 3 rounds. (host-down)',
    '03-01 11:59  pve2 answers again after 12 min (1 power\n             cycle). (host-recovered)',
  ])
})
