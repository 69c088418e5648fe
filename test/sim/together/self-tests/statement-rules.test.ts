import { afterAll, beforeAll, expect, test } from 'vitest'
import type { MessageAlert } from '../../../../src/core/alerts/message.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { Chronicle } from '../sites/chronicle.ts'
import { replaceMachine } from '../sites/outside.ts'
import { StatementRules } from '../sites/statement-rules.ts'

const SPEC = { ha: 'yes' } as const
let site: Site
let rules: StatementRules
let reported: string[] = []

// wiki has crashed and has been started again. pve3 has just hung, with postgres (HA, on a local disk) and minecraft.
beforeAll(async () => {
  site = new Site(buildLayout(SPEC), 0)
  replaceMachine(site, SPEC)
  site.watchdog.sections = { channels: [] }
  for (const guest of site.cluster.guests) guest.applications = [{ port: 80 }]
  site.act({ kind: 'application-die', guest: 'webshop' })
  const chronicle = new Chronicle(site)
  rules = new StatementRules(site, chronicle, (_kind, subject) => reported.push(subject))
  const inspect = () => {
    chronicle.update(() => {})
    rules.inspect()
  }
  site.observer = { inspect, change: () => {} }
  chronicle.as('fault', () => site.act({ kind: 'guest-stop', guest: 'wiki' }))
  await site.pass(3 * MINUTE_MS)
  site.act({ kind: 'guest-start', guest: 'wiki' })
  await site.pass(MINUTE_MS / 2)
  chronicle.as('fault', () => site.act({ kind: 'hang', host: 'pve3' }))
  await site.pass(MINUTE_MS / 6)
})
afterAll(() => site.watchdog.close())

function judge(line: string, more: Partial<MessageAlert> = {}): string[] {
  reported = []
  const problem = { lines: [line], asOfMs: 0 }
  rules.check({ status: 'firing', summary: '', description: line, problem, ...more } as MessageAlert)
  return reported
}

test.each([
  ['postgres (101) and minecraft (103) are down', []],
  ['webshop (100) and minecraft (103) are down', ['webshop']],
  ['webshop (100), minecraft (103) and 4 more are down', ['webshop']],
  ['pve1 is down', ['pve1']],
  ['HA moved postgres (101).', ['postgres']],
  ['postgres (101) is down until HA moves it', ['postgres']],
  ['postgres (101) is down, and HA cannot move it: its disk is on local', []],
  ['postgres (101) is down: HA has given up on it', ['postgres']],
  ['postgres (101) is down and will stay down', ['postgres']],
  ['minecraft (103) is down and will stay down', []],
  ['postgres (101) and minecraft (103) are down until the watchdog can start them', ['postgres']],
])('the judge compares "%s" with the world', (line, subjects) => {
  expect(judge(line)).toEqual(subjects)
})

test('the judge objects if the watchdog starts a guest that was said to stay down', () => {
  judge('minecraft (103) is down and will stay down')
  rules.change('POST /nodes/pve3/qemu/103/status/start')
  expect(reported).toEqual(['minecraft'])
})

test('the judge finds an end time that is earlier than the return of a guest', () => {
  const endingAt = (minute: number) =>
    judge('Meanwhile: • wiki (102) was down', { status: 'resolved', endsMs: site.epochMs + minute * MINUTE_MS })
  expect([endingAt(1.5), endingAt(3.2)]).toEqual([['wiki'], []])
})

test.each([
  ['pve1 is wedged', 'pve1 is dead.', ['pve1']],
  ['pve1 is wedged', 'If it should be running, press its power button.', ['pve1']],
  ['pve3 is down', 'If it should be running, press its power button.', []],
  ['pve3 is down', 'It appears to have been shut down on purpose.', ['pve3']],
])('under the title "%s", the judge compares "%s" with the world', (summary, line, subjects) => {
  expect(judge(line, { summary })).toEqual(subjects)
})

test.each([
  ['Port 80 in webshop (100) is responding again.', ['webshop']],
  ['The application in webshop (100) is no longer reported as down', ['webshop']],
  ['The applications in webshop (100) and wiki (102) are no longer reported as down', ['webshop']],
  ['wiki (102) is responding again on port 80, without a restart by the watchdog.', []],
])('the judge compares the all-clear "%s" with the applications', (line, subjects) => {
  expect(judge(line, { status: 'resolved' })).toEqual(subjects)
})
