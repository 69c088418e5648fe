import { expect, test } from 'vitest'
import { createRisk } from '../../../src/core/risk-catalog/risk.ts'
import {
  buildWeeklyReport,
  countToldRisks,
  listPredictedRisks,
  toMessageLines,
  type WeeklyReportInput,
} from '../../../src/core/what-if/weekly-report.ts'
import { NOON } from '../../faces/clock.ts'
import { healthySiteState } from '../../faces/situation.ts'

function build(facts: Partial<Record<keyof WeeklyReportInput, unknown>> = {}) {
  const nothing = { predictions: [], checks: [], backups: [], nodes: [], firing: [], disabledAlerts: [], caveats: [] }
  return buildWeeklyReport({
    state: healthySiteState(),
    now: NOON,
    week: 52,
    events: [],
    problems: [],
    risks: [],
    predictedRisks: listPredictedRisks(
      (facts.predictions ?? []).map((result) => ({ recovery: {}, guests: [], ...result })),
      [],
    ),
    ...nothing,
    ...facts,
  } as WeeklyReportInput)
}

const alert = (summary: string, more: object = {}) => ({
  severity: 'warning',
  labels: { alertname: 'A' },
  annotations: { summary },
  ...more,
})
const check = (more: object) => ({ title: 'Disks', source: 'home', state: 'ok', findings: [], unwatched: [], ...more })
const prediction = (host: string, severity: string, sentence: string) => ({
  host,
  unseen: [],
  lines: [{ severity, sentence }],
})

test('a report gives the all-clear if everything is known and healthy', () => {
  expect(build({ checks: [check({})] }).title).toBe('Week 52: nothing needs attention.')
})

test.each([
  ['a check', { checks: [check({ state: 'unknown' })] }],
  ['a prediction', { predictions: [{ host: 'pve1', lines: [], unseen: ['The HA rules have not been fetched.'] }] }],
  ['a backup', { backups: [{ guest: { name: 'db1' }, state: 'unknown' }] }],
  ['a list of updates', { nodes: [{ name: 'pve1' }] }],
])('a report gives no all-clear if %s is unknown', (_, facts) => {
  const { title, summary } = build(facts)
  expect(title).toBe('Week 52: no problem was found, but not everything could be checked.')
  expect(summary[0]).toBe('1 thing could not be checked.')
})

test.each([
  [[], 'Proxmox’s own packages are up to date.'],
  [[{ package: 'pve-manager', to: '9.2.11' }], 'At least 1 update is pending on 1 node.'],
])('if only Proxmox’s own packages are known and %j are pending, the report claims no more', (pending, sentence) => {
  const nodes = [{ name: 'pve1', updates: { fresh: true, value: { pending, isPartial: true } } }]
  expect(build({ nodes }).summary.join(' ')).toContain(sentence)
})

test('silenced and disabled alerts are counted, but need no attention', () => {
  const findings = [{ alert: 'B', severity: 'warning', sentence: 'sda is worn.' }]
  const firing = [alert('old is stopped', { muted: { by: 'silence' } })]
  const { title, summary, ignored } = build({ firing, checks: [check({ findings })], disabledAlerts: ['B'] })
  expect([title, summary[0]]).toEqual(['Week 52: nothing else needs attention.', '2 alerts are ignored or silenced.'])
  expect(ignored).toEqual(['old is stopped.', 'sda is worn.'])
})

test('the most severe concerns come first, and one that several hosts share is listed once', () => {
  const predictions = [
    ...['pve1', 'pve2'].map((host) => prediction(host, 'warning', 'The host would not be power-cycled.')),
    prediction('pve3', 'critical', 'HA cannot restart db1.'),
    prediction('pve4', 'info', 'web1 would wait.'),
  ]
  expect(build({ predictions, firing: [alert('local-zfs is 86 % full')] }).attention).toEqual([
    'If pve3 failed: HA cannot restart db1.',
    'local-zfs is 86 % full.',
    'If pve1 or pve2 failed: The host would not be power-cycled.',
  ])
})

test('what follows from one cause is listed once', () => {
  const line = (topic: string, severity: string, sentence: string) => ({ topic, severity, sentence })
  const predictions = [
    {
      ...{ host: 'pve1', unseen: [], quorum: 'lost', recovery: { outcome: 'power-cycle' } },
      lines: [
        line('quorum', 'critical', 'Quorum would be lost.'),
        line('guests', 'critical', 'HA cannot restart wiki.'),
        line('watchdog', 'warning', 'router is the gateway.'),
        line('watchdog', 'critical', 'No alerts would be sent.'),
      ],
    },
    {
      ...{ host: 'pve3', unseen: [], quorum: 'holds', recovery: { outcome: 'blocked' } },
      lines: [
        line('power', 'warning', 'It would not be power-cycled.'),
        line('guests', 'warning', 'HA cannot restart web.'),
        line('watchdog', 'warning', 'This watchdog would stop.'),
      ],
    },
  ]
  const firing = [alert('db1 is down', { id: 1 }), alert('HA has given up on db1', { id: 2 })]
  const problems = [{ title: 'HA has given up on db1', alerts: [2, 1] }]
  expect(build({ predictions, firing, problems }).attention).toEqual([
    'If pve1 failed: Quorum would be lost.',
    'If pve1 failed: No alerts would be sent.',
    'HA has given up on db1.',
    'If pve3 failed: It would not be power-cycled.',
    'If pve3 failed: HA cannot restart web.',
  ])
})

test('a power failure is named even if more hosts went down after it', () => {
  const event = (code: string, host?: string) => ({ code, host, severity: 'warning', at: NOON, day: 'Sunday' })
  const events = [event('ups-on-battery'), ...['pve1', 'pve2', 'pve3'].map((host) => event('host-down', host))]
  expect(build({ events }).summary.at(-1)).toBe(
    'This week: the power failed on Sunday; pve2 went down on Sunday; pve3 went down on Sunday; and 1 more.',
  )
})

test.each([
  [['node-rebooted critical'], 'pve1 rebooted unexpectedly on Sunday'],
  [['node-rebooted info', 'trouble-observed info'], 'no failures were recorded'],
  [['host-down', 'node-rebooted', 'host-recovered'], 'pve1 went down on Sunday and was back after 1 min'],
  [['host-down', 'host-recovered', 'node-rebooted'], 'pve1 went down on Sunday and was back after 1 min'],
  [['guest-started info'], 'a failed guest was started on Sunday'],
  [['guest-hung', 'guest-hung'], '1 alert fired, but no host was seen to fail'],
  [['trouble-observed', 'trouble-observed'], '2 alerts fired, but no host was seen to fail'],
])('a week with the events %j is summarized as "%s"', (entries, expected) => {
  const events = entries.map((entry) => {
    const [code, severity = 'warning'] = entry.split(' ')
    return { code, severity, host: 'pve1', at: NOON, day: 'Sunday' }
  })
  expect(build({ events }).summary.at(-1)).toBe(`This week: ${expected}.`)
})

test('the message about a site with many problems stays short, and says how many it leaves out', () => {
  const write = (words: number) => {
    const firing = Array.from({ length: 100 }, (_, index) => alert(`${index} ${'word '.repeat(words)}`))
    return toMessageLines(build({ firing })).join('\n')
  }
  expect(write(5)).toContain('- 96 more: run `proxmox-watchdog report`.')
  expect(write(100)).toContain('- 99 more: run `proxmox-watchdog report`.')
  expect(write(100).length).toBeLessThan(1_000)
})

const SENTENCE = 'If pve1 fails, no alert can leave, because every channel needs guest opnsense (110) on pve1.'
const noPath = (details: object = {}) => createRisk('no-alert-path', SENTENCE, { subjects: ['pve1'], ...details })
const IN_FULL = `- ${SENTENCE} ${noPath().remedy} Run \`sudo proxmox-watchdog setup notifications\`.`
const IN_SHORT =
  '- Unchanged: If pve1 fails, no alert can leave. To accept it, run `proxmox-watchdog alerts ignore no-alert-path`.'

/** Sends one report for each entry, and returns the first line of each message. */
function sendWeeks(...weeks: Parameters<typeof build>[0][]) {
  let told = {}
  return weeks.map((facts) => {
    const report = build(facts)
    const [line] = toMessageLines(report, told)
    told = countToldRisks(report, told)
    return line
  })
}

test('the message gives the advice for a risk in whole sentences', () => {
  expect(toMessageLines(build({ risks: [noPath()] }))[0]).toBe(IN_FULL)
})

test('after two weeks, an unchanged risk takes one short line that says how to accept it', () => {
  const week = { risks: [noPath()] }
  expect(sendWeeks(week, week, week, week)).toEqual([IN_FULL, IN_FULL, IN_SHORT, IN_SHORT])
})

test.each([
  ['it has become graver', [{ risks: [noPath({ severity: 'critical' })] }]],
  ['it concerns another host', [{ risks: [noPath({ subjects: ['pve1', 'pve2'] })] }]],
  ['it has returned', [{}, { risks: [noPath()] }]],
])('an old risk is given in full again if %s', (_, later) => {
  const week = { risks: [noPath()] }
  expect(sendWeeks(week, week, week, ...later).at(-1)).toBe(IN_FULL)
})

test('a risk counts as unchanged if only its figures differ, but not if its consequence does', () => {
  const week = (sentence: string) => ({ risks: [createRisk('host-failure', sentence)] })
  const weeks = ['It takes 4 min.', 'It takes 5 min.', 'It takes 6 min.', 'It stays down.'].map(week)
  expect(sendWeeks(...weeks).map((line) => line?.startsWith('- Unchanged'))).toEqual([false, false, true, false])
})

test('a risk that earlier messages have only counted is given in full', () => {
  const risks = [noPath()]
  const crowded = { risks, firing: ['a', 'b', 'c', 'd'].map((name) => alert(`${name} is down`)) }
  expect(sendWeeks(crowded, crowded, { risks }).at(-1)).toBe(IN_FULL)
})

test('a concern keeps the name of a storage that is called like the host', () => {
  const predictions = ['nas', 'nas2'].map((host) => prediction(host, 'critical', `Storage ${host} would be lost.`))
  expect(build({ predictions }).attention).toEqual([
    'If nas failed: Storage nas would be lost.',
    'If nas2 failed: Storage nas2 would be lost.',
  ])
})

test('an alert whose condition has just ended needs no attention', () => {
  const alerts = { A: { state: 'firing', overSince: NOON, fired: { fingerprint: 'a' } } }
  const firing = [alert('pve3 is down', { fingerprint: 'a' })]
  expect(build({ state: { ...healthySiteState(), alerts }, firing }).attention).toEqual([])
})
