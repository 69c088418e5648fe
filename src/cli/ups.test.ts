import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { startTestServer, type TestServer } from '../../test/faces/serving.ts'
import { healthySiteState } from '../../test/faces/situation.ts'
import { PowerNight } from '../../test/sim/power/power-night.ts'
import { toExportedSnapshot } from '../core/plan/snapshot.ts'

let served: TestServer
beforeAll(async () => {
  served = await startTestServer()
  const { daemon } = served
  Object.assign(daemon, { exportState: () => toExportedSnapshot(daemon.current, daemon.clock) })
})
afterAll(() => served.close())
afterEach(() => {
  served.daemon.current = healthySiteState()
})

const command = (...args: readonly string[]) => run(['--state-directory', served.directory, ...args])

/** Simulates a power failure up to the given second. */
function shown(seconds: number, isBack = false): PowerNight {
  const night = new PowerNight({
    world: { hosts: [{ name: 'pve1' }, { name: 'pve2' }], guests: [{ id: 'qemu/100', host: 'pve2', stopS: 60 }] },
  })
  night.run(60)
  night.world.mains(false)
  night.run(seconds)
  if (isBack) {
    night.world.mains(true)
    night.until(() => night.outage() === undefined, 7_200)
  }
  served.daemon.current = night.state
  served.daemon.clock = night.now()
  return night
}

test('ups explains how to get started if no UPS is configured', async () => {
  expect(await command('ups', 'status')).toMatchObject({
    code: 0,
    out: 'No UPS is configured. See docs/power-management-setup.md.\n',
  })
})

test('ups status on battery shows each UPS, stage and host, and the latest events', async () => {
  shown(330)
  const { out, code } = await command('ups', 'status')
  expect(code).toBe(0)
  expect(out).toMatch(/^Power failure since .*: on battery\n\nUPS {3}ON {7}FOR .*\nrack {2}battery/)
  expect(out).toContain('secondaries: in progress, on battery for 5 min')
  expect(out).toContain('last: not started')
  expect(out).toMatch(/pve2 {2}stopping-guests/)
  expect(out).toContain('Stage secondaries begins')
})

test('ups postpone reports the actual delay, and ups status and ups plan show the new time', async () => {
  const night = shown(120)
  const { daemon } = served
  vi.spyOn(daemon, 'order').mockImplementation(async (order) => {
    const answer = night.postpone(order.order === 'postpone' ? order.forMs / 1_000 : 0)
    daemon.current = night.state
    return answer
  })
  onTestFinished(() => void vi.restoreAllMocks())
  expect(await command('ups', 'postpone', '20m')).toMatchObject({
    code: 0,
    out: expect.stringMatching(
      /^Stage secondaries will begin in 23 min.*, 20 min later than planned. There is enough battery left/,
    ),
  })
  expect((await command('ups', 'status')).out).toMatch(/secondaries: postponed to [\d:]+, in 23 min(?! \d\d)/)
  expect((await command('ups', 'plan')).out).toMatch(/^ +23:\d\d {2}Stage secondaries begins/m)
  expect((await command('ups', 'postpone', '5h')).out).toContain(
    'There is not enough battery left to postpone it by the full 5 h.',
  )
  expect(await command('ups', 'postpone', '1m')).toMatchObject({
    code: 1,
    err: 'Refused: There is not enough battery left to postpone stage secondaries.\n',
  })
  expect(await command('ups', 'postpone', 'soon')).toMatchObject({ code: 64 })
})

test('ups status --json prints JSON', async () => {
  shown(330)
  const answer = JSON.parse((await command('ups', 'status', '--json')).out)
  expect(answer).toMatchObject({
    configured: true,
    outage: { stage: 'on-battery', stages: [{ committed: false }, {}] },
  })
  expect(answer.units[0]).toMatchObject({ name: 'rack', supply: 'battery', heard: true, status: ['OB'] })
})

test('ups history shows the report of a past power failure', async () => {
  expect((await command('ups', 'history')).out).toBe('No power failures have been recorded.\n')
  shown(900, true)
  const { out } = await command('ups', 'history')
  expect(out).toContain('The power failure is over after')
  expect(out).toContain('Everything that was running before is running again.')
})

test('ups notify makes the watchdog poll the UPS', async () => {
  let looks = 0
  Object.assign(served.daemon, { upsControl: () => ({ inspect: () => (looks += 1) }) })
  expect(await command('ups', 'notify', 'UPS rack@localhost on battery')).toMatchObject({ code: 0, out: '' })
  expect(looks).toBe(1)
})

test('ups plan shows its times, votes and assumptions', async () => {
  shown(0, true)
  const { out, code } = await command('ups', 'plan')
  expect(code).toBe(0)
  expect(out).toMatch(/^If mains power failed now\n/)
  expect(out).toMatch(/^rack .*pve1 120 W, pve2 120 W/m)
  expect(out).toMatch(/^pve2 {2}secondaries {2}1 in 45 s {2}2 min {2}9 min/m)
  expect(out).toContain('Quorum is lost after stage secondaries (pve2): 1 vote left, 2 needed.')
  expect(out).toMatch(/^ {3}5:00 {2}Stage secondaries begins/m)
  expect(out).toContain('Assumptions\n  - mains power returns 5 min after the last shutdown')
})

test('ups plan applies the assumptions in its options, and reports risks', async () => {
  shown(0, true)
  const { out } = await command('ups', 'plan', '--mains-back-after', '3m', '--json')
  expect(JSON.parse(out)).toMatchObject({ ends: 'over', mainsBackAfterMs: 180_000, risks: [] })
  expect(await command('ups', 'plan', '--ups', 'attic')).toMatchObject({
    code: 64,
    err: 'There is no UPS named attic. Configured: rack.\n',
  })
  expect((await command('ups', 'plan', '--runtime', 'soon')).err).toContain('a duration from 1s to 366d, such as 90s')
  const state = served.daemon.current
  const heard = state.liveUps.rack?.heard as NonNullable<NonNullable<(typeof state.liveUps)['rack']>['heard']>
  const low = { ...heard, runtimeMs: 60_000 }
  served.daemon.current = {
    ...state,
    liveUps: { rack: { unit: 'rack', reading: low, heard: low, reportedProblems: [] } },
  }
  const short = await command('ups', 'plan')
  expect(short.code).toBe(1)
  expect(short.out).toContain('  ! UPS rack has 1 min')
  expect(short.out).toContain('1 min, power lost')
})

test('ups status on mains shows one line per UPS, without a redundant status', async () => {
  shown(0, true)
  const { out } = await command('ups', 'status')
  expect(out).toMatch(/^UPS .*\nrack {2}mains .*\n$/)
  expect(out).not.toContain('STATUS')
})

test('ups plan shows routine steps only in its JSON', async () => {
  shown(0, true)
  const { out } = await command('ups', 'plan')
  const json = (await command('ups', 'plan', '--json')).out
  for (const routine of ['on pve2 has shut down', 'finished after', 'Starting pve2']) {
    expect(json).toContain(routine)
    expect(out).not.toContain(routine)
  }
  expect(out.match(/Quorum is lost/g)).toHaveLength(1)
})

test('ups plan can read the situation from a file', async () => {
  shown(0, true)
  const file = join(served.directory, 'night.json')
  writeFileSync(file, JSON.stringify(toExportedSnapshot(served.daemon.current, served.daemon.clock)))
  expect((await command('ups', 'plan', file)).out).toContain('If mains power failed now')
  // A variadic option consumes all following arguments.
  expect((await command('ups', 'plan', '--ups', 'rack', file)).out).toContain('If mains power failed now')
  expect((await command('ups', 'plan', '--ups', 'attic', file)).err).toBe(
    'There is no UPS named attic. Configured: rack.\n',
  )
  writeFileSync(file, '{}')
  expect(await command('ups', 'plan', file)).toMatchObject({ code: 1 })
  rmSync(file)
  expect((await command('ups', 'plan', file)).err).toContain('ENOENT')
})

test('ups rehearse reports for each part of the plan whether it would work', async () => {
  shown(0, true)
  const parts = [
    { about: 'rack', result: 'ok', sentence: 'It is responding: OL.' },
    { about: 'pve2', result: 'failed', sentence: 'SSH: permission denied.' },
  ]
  Object.assign(served.daemon, { upsControl: () => ({ checkPlan: async () => parts }) })
  const { out, code } = await command('ups', 'rehearse')
  expect(code).toBe(1)
  expect(out).toMatch(/^rack\n {2}ok {4}It is responding: OL\.\npve2\n {2}no {4}SSH: permission denied\.\n/)
  expect(out).toContain('1 check failed.')
  expect(out).toContain('If mains power failed now')
  const json = JSON.parse((await command('ups', 'rehearse', '--json')).out)
  expect(json).toMatchObject({ parts, plan: { ends: 'over' } })
})

test('ups test uses a command that the UPS supports', async () => {
  shown(0, true)
  const asked: string[] = []
  let known = ['beeper.toggle', 'test.battery.start.quick', 'test.battery.start.deep']
  const control = {
    commands: async () => ({ ok: true, code: 'listed', sentence: '', commands: known }),
    command: async (ups: string, name: string) => {
      asked.push(`${ups} ${name}`)
      return { ok: name.endsWith('quick'), code: 'x', sentence: `rack has heard ${name}.` }
    },
  }
  Object.assign(served.daemon, { upsControl: () => control })
  expect((await command('ups', 'test')).out).toMatch(
    /^rack has heard test\.battery\.start\.quick\. .* UpsTestFailed alert/,
  )
  expect(await command('ups', 'test', 'attic')).toMatchObject({
    code: 64,
    err: 'There is no UPS named attic. Configured: rack.\n',
  })
  expect((await command('ups', 'test', '--deep')).err).toContain('pass --yes to proceed')
  expect(await command('ups', 'test', '--deep', '--yes')).toMatchObject({ code: 1 })
  expect((await command('ups', 'test', '--stop')).err).toContain(
    'does not support this test: it supports test.battery.start.quick, test.battery.start.deep',
  )
  known = ['test.battery.start']
  await command('ups', 'test', 'rack')
  expect(asked).toEqual(['rack test.battery.start.quick', 'rack test.battery.start.deep', 'rack test.battery.start'])
})

test('ups set changes a variable, and ups fsd requires confirmation', async () => {
  shown(0, true)
  const asked: string[] = []
  const answer =
    (what: string) =>
    async (...words: readonly string[]) => {
      asked.push([what, ...words].join(' '))
      return { ok: words[1] !== 'ups.colour', code: 'x', sentence: `It has heard ${what}.` }
    }
  Object.assign(served.daemon, { upsControl: () => ({ set: answer('set'), forceShutdown: answer('fsd') }) })
  expect(await command('ups', 'set', 'battery.charge.low', '30')).toMatchObject({ code: 0, out: 'It has heard set.\n' })
  expect(await command('ups', 'set', 'ups.colour', 'red')).toMatchObject({ code: 1, err: 'It has heard set.\n' })
  expect((await command('ups', 'set', 'bad name', '1')).err).toContain('a variable such as battery.charge.low')
  expect((await command('ups', 'fsd')).err).toContain('Nothing was done')
  expect(await command('ups', 'fsd', '--yes')).toMatchObject({ code: 0, out: 'It has heard fsd.\n' })
  expect(asked).toEqual(['set rack battery.charge.low 30', 'set rack ups.colour red', 'fsd rack'])
})

test('the ups commands send nothing to upsd if no UPS is configured', async () => {
  Object.assign(served.daemon, { upsControl: () => undefined })
  expect(await command('ups', 'rehearse')).toMatchObject({ code: 1, err: 'No UPS is configured.\n' })
  for (const name of ['plan', 'test']) expect((await command('ups', name)).err).toContain('No UPS is configured')
})
