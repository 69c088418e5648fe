import { describe, expect, type TestContext, test } from 'vitest'
import { selectForSuite } from '../../scripts/test/suites.ts'
import { REGISTRIES } from '../../src/app/registry.ts'
import { advanceTo } from '../../src/lab/world/index.ts'
import { HOLD_MS, Rig, type RigOptions } from './rig.ts'
import { SUBJECTS as ALL_SUBJECTS, LOGIN, type Subject } from './subjects.ts'

// Together, the quick subjects have every trait.
const QUICK_TITLES = ['Kasa HS300', 'Shelly Gen 2', 'Home Assistant']
const SUBJECTS = selectForSuite(ALL_SUBJECTS, ({ title }) => QUICK_TITLES.includes(title))

const ONE_CYCLE = ['0 off by command', '0 on by command']
const OTHER_DEVICE = { kind: 'swap-identity', strip: 'strip', deviceId: 'B2'.repeat(20) } as const
const LONG_MS = 10 * HOLD_MS

const having = (trait: Subject['has'][number]) => SUBJECTS.filter(({ has }) => has.includes(trait))

async function hung(context: TestContext, subject: Subject, options?: RigOptions): Promise<Rig> {
  const rig = await Rig.open(context, subject, options)
  await rig.act({ kind: 'hang', host: 'pve1' })
  return rig
}

/** Opens a rig that is between the verified OFF of a recovery and its ON. */
async function holding(context: TestContext, subject: Subject, options?: RigOptions): Promise<Rig> {
  const rig = await hung(context, subject, options)
  await rig.until('outlets-off')
  rig.failures.length = 0
  return rig
}

test('the contract tests cover every registered driver', () => {
  expect(new Set(ALL_SUBJECTS.map(({ driver }) => driver))).toEqual(new Set(Object.keys(REGISTRIES.drivers)))
})

// Most of the time goes into waiting for timeouts and retries.
describe.concurrent('every power device', () => {
  const each = test.for(SUBJECTS)

  each('$title: a hung host is cycled once, and nothing switches afterwards', async (subject, context) => {
    const rig = await hung(context, subject)
    expect(rig.device.driver).toBe(subject.driver)
    await rig.until('host-recovered')
    await rig.pass(LONG_MS)
    expect(rig.relayChanges).toEqual(ONE_CYCLE)
    expect(rig.world.strips[0]?.outlets[0]?.timer).toBeUndefined()
  })

  each('$title: outlets verify proves the mapping', async (subject, context) => {
    const rig = await Rig.open(context, subject)
    rig.order('cycle', { verify: true })
    await rig.until('mapping-verified')
    expect(rig.relayChanges).toEqual(ONE_CYCLE)
  })

  each('$title: an OFF that is acknowledged and not carried out is not believed', async (subject, context) => {
    const rig = await hung(context, subject)
    rig.emulator.plan({ kind: 'ack-without-applying', count: 99 })
    await rig.until('cycle-failed')
    expect(rig.codes).not.toContain('outlets-off')
    advanceTo(rig.world, rig.world.nowMs + LONG_MS)
    expect(rig.relayChanges).toEqual([])
  })

  each('$title: an ON that is acknowledged and not carried out is sent again', async (subject, context) => {
    const rig = await holding(context, subject)
    rig.emulator.plan({ kind: 'ack-without-applying', count: 1 })
    await rig.until('cycle-done')
    expect(rig.relayChanges).toEqual(ONE_CYCLE)
  })

  each('$title: the outlet is read back if the reply to an OFF is lost', async (subject, context) => {
    const rig = await hung(context, subject)
    rig.emulator.plan({ kind: 'lose-answer', count: 1 })
    await rig.until('cycle-done')
    expect(rig.codes).not.toContain('off-not-landed')
    expect(rig.relayChanges).toEqual(ONE_CYCLE)
  })

  each('$title: a late OFF counts only once it has landed', async (subject, context) => {
    const rig = await hung(context, subject)
    rig.emulator.plan({ kind: 'late-command', count: 1, delayMs: 3000 })
    await rig.until('outlets-off')
    expect(rig.relayChanges).toEqual(['0 off by command'])
    await rig.until('host-recovered')
    expect(rig.relayChanges).toEqual(ONE_CYCLE)
  })

  each('$title: an OFF that lands a second time, after the ON, is undone', async (subject, context) => {
    const rig = await Rig.open(context, subject)
    rig.emulator.plan({ kind: 'repeat-command', count: 1, delayMs: 5000 })
    rig.order('cycle', { holdMs: 1000 })
    await rig.until('cycle-done')
    expect(rig.relayChanges).toEqual([...ONE_CYCLE, ...ONE_CYCLE])
  })

  each('$title: the ON waits for a device that lost its network after the OFF', async (subject, context) => {
    const rig = await holding(context, subject, { timeout: '3s' })
    await rig.act({ kind: 'strip-offline', strip: 'strip' })
    await rig.until(() => rig.failures.length > 0)
    expect(rig.codes).not.toContain('cycle-done')
    await rig.act({ kind: 'strip-online', strip: 'strip' })
    await rig.until('host-recovered')
    expect(rig.relayChanges).toEqual(ONE_CYCLE)
  })

  each(
    '$title: after a reboot with all outlets off, only the one with a pending ON is turned on',
    async (subject, context) => {
      const rig = await holding(context, subject)
      await rig.act({ kind: 'strip-reboot', strip: 'strip', outlets: 'off' })
      await rig.until('host-recovered')
      expect(rig.relayChanges).toEqual(['0 off by command', '1 off by strip-reboot', '0 on by command'])
    },
  )

  each('$title: an outlet that a reboot left off is reported and left alone', async (subject, context) => {
    const rig = await Rig.open(context, subject)
    await rig.act({ kind: 'strip-reboot', strip: 'strip', outlets: 'off' })
    await rig.pass(30_000)
    await rig.check()
    await rig.pass(LONG_MS)
    expect(rig.codes).toContain('person-switched-off')
    expect(rig.relayChanges).toEqual(['0 off by strip-reboot', '1 off by strip-reboot'])
  })

  each('$title: a new login is reported before it is needed, without the secret', async (subject, context) => {
    const rig = await hung(context, subject)
    rig.emulator.demandLogin({ ...LOGIN, password: 'another' })
    await rig.check()
    expect(rig.failures.map(({ code }) => code)).toEqual(['credentials-refused'])
    expect(rig.codes).toContain('power-device-unreachable')
    await rig.pass(LONG_MS)
    expect(rig.relayChanges).toEqual([])
    expect(JSON.stringify([rig.events, rig.failures])).not.toContain('c0rrect')
  })

  each('$title: an OFF that was cancelled is not sent', async (subject, context) => {
    const rig = await Rig.open(context, subject)
    const outcome = await rig.device.turnOff(rig.emulator.outlet, AbortSignal.abort())
    expect(outcome).toMatchObject({ error: { code: 'aborted', mayHaveTakenEffect: false } })
    expect(rig.relayChanges).toEqual([])
  })

  test.for(having('identity'))('$title: another device at its address gets no OFF', async (subject, context) => {
    const rig = await hung(context, subject)
    await rig.act(OTHER_DEVICE)
    await rig.pass(LONG_MS)
    expect(rig.codes).toContain('identity-mismatch')
    expect(rig.relayChanges).toEqual([])
  })

  test.for(having('identity'))('$title: another device at its address gets no ON', async (subject, context) => {
    const rig = await holding(context, subject)
    await rig.act(OTHER_DEVICE)
    await rig.until('identity-mismatch')
    await rig.pass(5000)
    expect(rig.relayChanges).toEqual(['0 off by command'])
  })

  test.for(having('timer'))('$title: its timer turns the outlet on if the watchdog dies', async (subject, context) => {
    const rig = await holding(context, subject)
    advanceTo(rig.world, rig.world.nowMs + HOLD_MS)
    expect(rig.relayChanges).toEqual(['0 off by command'])
    advanceTo(rig.world, rig.world.nowMs + LONG_MS)
    expect(rig.relayChanges).toEqual(['0 off by command', '0 on by timer'])
  })

  test.for(having('timer'))('$title: a timer whose OFF never follows switches nothing', async (subject, context) => {
    const rig = await Rig.open(context, subject)
    expect(await rig.device.arm?.(rig.emulator.outlet, 60, context.signal)).toMatchObject({ ok: true })
    advanceTo(rig.world, rig.world.nowMs + LONG_MS)
    expect(rig.relayChanges).toEqual([])
  })

  test.for(having('timer'))('$title: its timer does not undo an order to stay off', async (subject, context) => {
    const rig = await holding(context, subject)
    rig.order('off', { untilMs: 'release' })
    await rig.pass(LONG_MS)
    expect(rig.relayChanges).toEqual(['0 off by command'])
  })

  test.for(having('hub'))(
    '$title: the ON waits for a hub that is down, and the wait is reported',
    async (subject, context) => {
      const rig = await holding(context, subject)
      rig.emulator.setHubDown?.(true)
      await rig.until('on-failed')
      rig.emulator.setHubDown?.(false)
      await rig.until('cycle-done')
      expect(rig.relayChanges).toEqual([
        '0 off by command',
        `0 on by ${subject.has.includes('timer') ? 'timer' : 'command'}`,
      ])
    },
  )

  test.for(having('hub'))(
    '$title: the hub’s cached state of a lost device does not count as a reading',
    async (subject, context) => {
      const rig = await Rig.open(context, subject)
      await rig.act({ kind: 'strip-offline', strip: 'strip' })
      await rig.act({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
      const { outlet } = rig.emulator
      expect(await rig.device.read(outlet, context.signal)).not.toMatchObject({ value: { state: 'on' } })
      expect(await rig.device.turnOn(outlet, context.signal)).toMatchObject({ ok: false })
    },
  )
})
