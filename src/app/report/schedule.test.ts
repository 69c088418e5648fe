import { expect, test } from 'vitest'
import type { Configuration } from '../../config/configuration.ts'
import { findReportChannel } from '../../config/report.ts'
import type { Meta, State } from '../../core/state/types.ts'
import type { Clock } from '../../ports/clock.ts'
import { NO_LONGER_LEADER } from '../../ports/pair.ts'
import { getIsoWeek } from './gather.ts'
import { type ReportScheduleDeps, sendWeeklyReports } from './schedule.ts'

const DAY_MS = 86_400_000
const CHANNELS = [
  { name: 'script', type: 'webhook' },
  { name: 'phone', type: 'ntfy' },
  { name: 'chat', type: 'discord' },
]

/** A watchdog whose stored state outlives its processes. It begins on a Wednesday. */
function createSite() {
  let wallMs = new Date(2026, 11, 23, 12).getTime()
  let meta: Meta = { key: 'meta', epoch: 1, nextId: 1 }
  const sent: string[] = []
  async function runFor(days: number, overrides: Partial<ReportScheduleDeps> = {}, settings: object = {}) {
    const stop = new AbortController()
    const endMs = wallMs + days * DAY_MS
    const sleep = async (ms: number) => {
      wallMs += ms
      if (wallMs >= endMs) stop.abort()
    }
    const deps: ReportScheduleDeps = {
      clock: { now: () => ({ wallMs }), sleep } as unknown as Clock,
      state: () => ({ meta: { meta }, powerOutages: {} }) as unknown as State,
      write([change]) {
        meta = change?.value as Meta
        return true
      },
      log: () => {},
      buildReport: async () => ({ title: 'Week', attention: [], unknown: [], ignored: [], summary: [], recurring: [] }),
      async sendReport(channel) {
        sent.push(`${channel} ${new Date(wallMs).toString().slice(0, 18)}h`)
        return { channel, ok: true, sentence: '' }
      },
      ...overrides,
    }
    const report = { weekly: true, day: 'sunday', at: 9 * 60, ...settings }
    const configuration = { report, http: {}, alerting: { channels: CHANNELS } } as unknown as Configuration
    await sendWeeklyReports(deps, () => configuration, stop.signal)
  }
  return { sent, runFor }
}

test('the report goes once a week to the first channel that people read, however often the watchdog restarts', async () => {
  const { sent, runFor } = createSite()
  for (let restart = 0; restart < 28; restart += 1) await runFor(0.5)
  expect(sent).toEqual(['phone Sun Dec 27 2026 09h', 'phone Sun Jan 03 2027 09h'])
})

test('a webhook with sends: problems counts as a channel that people read', () => {
  const [script, ...others] = CHANNELS
  expect(
    findReportChannel(undefined, [script, { name: 'bridge', type: 'webhook', sends: 'problems' }, ...others]),
  ).toBe('bridge')
})

test('a follower sends no report, and sends the missed one once it leads', async () => {
  const { sent, runFor } = createSite()
  await runFor(1)
  await runFor(4, { gate: { getRefusalReason: () => 'b leads.', permit: async () => NO_LONGER_LEADER } })
  expect(sent).toEqual([])
  await runFor(1, {}, { channel: 'chat' })
  expect(sent).toEqual(['chat Mon Dec 28 2026 12h'])
})

test.each<[string, Partial<ReportScheduleDeps>, object?]>([
  ['it is turned off', {}, { weekly: false }],
  ['its time cannot be stored', { write: () => false }],
  [
    'etcd does not confirm the leader',
    { gate: { getRefusalReason: () => undefined, permit: async () => NO_LONGER_LEADER } },
  ],
])('no report is sent if %s', async (_, overrides, settings) => {
  const { sent, runFor } = createSite()
  await runFor(1)
  await runFor(7, overrides, settings)
  expect(sent).toEqual([])
})

test('a report that its channel refuses is tried again until it is accepted', async () => {
  let attempts = 0
  const sendReport = async (channel: string) => ({ channel, ok: ++attempts === 3, sentence: '' })
  await createSite().runFor(7, { sendReport })
  expect(attempts).toBe(3)
})

test('a risk is shortened once two reports about it were delivered, also across restarts', async () => {
  const { runFor } = createSite()
  const recurring = [{ fingerprint: 'a', sentence: 'In full.', reminder: 'In short.' }]
  const buildReport = async () => ({ title: 'Week', attention: ['In full.'], summary: [], recurring })
  const delivered: string[] = []
  await runFor(7, { buildReport, sendReport: async (channel) => ({ channel, ok: false, sentence: '' }) })
  async function sendReport(channel: string, { lines }: { lines: readonly string[] }) {
    delivered.push(...lines)
    return { channel, ok: true, sentence: '' }
  }
  for (let week = 0; week < 3; week += 1) await runFor(7, { buildReport, sendReport })
  expect(delivered).toEqual(['- In full.', '- In full.', '- In short.'])
})

test.each([
  [2026, 12, 27, 52],
  [2027, 1, 3, 53],
  [2027, 1, 4, 1],
  [2024, 12, 30, 1],
])('%i-%i-%i is in ISO week %i', (year, month, day, week) => {
  expect(getIsoWeek(new Date(year, month - 1, day, 9).getTime())).toBe(week)
})
