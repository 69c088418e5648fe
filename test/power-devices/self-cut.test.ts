import { describe, expect, type TestContext, test } from 'vitest'
import { listPowerCutHolds } from '../../src/core/guards/evaluate.ts'
import { addMs } from '../../src/core/time.ts'
import { ShellyGen2Server } from '../../src/lab/servers/switches/shelly.ts'
import { TasmotaServer } from '../../src/lab/servers/switches/tasmota.ts'
import { advanceTo } from '../../src/lab/world/index.ts'
import { deviceFailure } from '../../src/ports/power-device.ts'
import { HOLD_MS, Rig, rigWith } from './rig.ts'
import { kasa, SUBJECTS } from './subjects.ts'

const LONG_MS = 5 * HOLD_MS
const HANG = { kind: 'hang', host: 'pve1' } as const
const subjectsOf = (...drivers: string[]) => SUBJECTS.filter(({ driver }) => drivers.includes(driver))
const refusalOf = ({ state }: Rig) =>
  state.liveHosts.pve1?.refusals.find(({ code }) => code === 'may-run-here')?.sentence

/** Puts the watchdog into a guest that may be on pve1. */
function losePlace(rig: Rig, acceptSelfCut = true): Rig {
  const watchdog = { kind: 'watchdog', name: '', addresses: [], providers: [], unknownHosts: ['pve1'] } as const
  const value = { key: 'site', services: [watchdog], subnets: [], hostAddresses: {} } as const
  rig.state = { ...rig.state, policy: { ...rig.state.policy, acceptSelfCut } }
  rig.dispatch({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
  return rig
}

/** Runs `outlets verify`, and waits until nothing else holds recovery. */
async function verify(rig: Rig): Promise<Rig> {
  rig.order('cycle', { verify: true })
  await rig.until('mapping-verified')
  await rig.pass(LONG_MS + HOLD_MS)
  rig.world.relayChanges.length = 0
  return rig
}

/** Checks that hung pve1 is refused for this reason, and that the same was predicted while it was up. */
async function expectRefusal(rig: Rig, reason: RegExp): Promise<void> {
  const predicted = listPowerCutHolds(rig.state, rig.state.policy.hosts[0]!, 'recovery', rig.now())
  await rig.act(HANG)
  await rig.pass(LONG_MS)
  expect([rig.relayChanges, refusalOf(rig)]).toEqual([[], expect.stringMatching(reason)])
  expect(predicted).toContainEqual({ code: 'may-run-here', sentence: refusalOf(rig) })
}

/** Hangs pve1, and stops the watchdog for good when the outlet goes off. */
async function expectReturnWithoutWatchdog(rig: Rig): Promise<void> {
  await rig.act(HANG)
  await rig.until(() => rig.relayChanges.length > 0)
  advanceTo(rig.world, rig.world.nowMs + LONG_MS)
  expect([rig.relayChanges, rig.world.hosts[0]?.state]).toEqual([['0 off by command', '0 on by timer'], 'up'])
}

const openKasa = (context: TestContext, faults = {}) =>
  Rig.open(context, { open: kasa({ transport: 'klap-v2' }, faults) })

describe.concurrent('a host that may carry the watchdog', () => {
  test('it is not cut unless the owner has accepted the risk', async (context) => {
    const { rig } = await rigWith(context, ShellyGen2Server)
    await expectRefusal(losePlace(rig, false), /rule out.*RUNS_IN.*ACCEPT_SELF_CUT=true/)
  })

  test.for(subjectsOf('shelly', 'tasmota'))(
    '$title turns it on again if the watchdog dies',
    async (subject, context) => {
      await expectReturnWithoutWatchdog(losePlace(await Rig.open(context, subject)))
    },
  )

  test.for(subjectsOf('kasa'))('$title does so once its timer has survived an OFF', async (subject, context) => {
    await expectReturnWithoutWatchdog(await verify(losePlace(await Rig.open(context, subject))))
  })

  test('it is not cut with a Kasa timer that has never been tested', async (context) => {
    await expectRefusal(losePlace(await openKasa(context)), /is not known to turn on.*outlets verify/)
  })

  test('it is not cut with a Kasa timer that the OFF cancels, although the driver restarts it', async (context) => {
    const rig = await verify(losePlace(await openKasa(context, { cancelsTimerOnPowerOff: true })))
    await expectRefusal(rig, /timer of its outlet failed in the last power cycle/)
  })

  test.for(subjectsOf('home-assistant', 'redfish'))(
    'it is not cut by $title, which has no timer',
    async (subject, context) => {
      await expectRefusal(await verify(losePlace(await Rig.open(context, subject))), /not known to turn on again/)
    },
  )

  test('it is not cut by a Tasmota that is too old for a timer', async (context) => {
    const { rig } = await rigWith(context, TasmotaServer, { hasOldFirmware: true })
    await expectRefusal(losePlace(rig), /not known to turn on again/)
  })

  test('no OFF is sent if a tested timer cannot be armed, and the cycle is not tried again', async (context) => {
    const rig = await verify(losePlace(await openKasa(context)))
    await rig.act({ kind: 'set-timers', strip: 'strip', supported: false })
    await rig.act(HANG)
    await rig.pass(LONG_MS)
    const aborts = rig.events.filter(({ code }) => code === 'cycle-cut-short').map(({ sentence }) => sentence)
    expect([rig.relayChanges, aborts]).toEqual([[], [expect.stringContaining('timer of its outlet')]])
    expect(refusalOf(rig)).toContain('failed in the last power cycle')
  })

  test('no OFF is sent if the device does not confirm that its timer is armed', async (context) => {
    const rig = losePlace((await rigWith(context, TasmotaServer)).rig)
    rig.device.arm = async () => deviceFailure({ code: 'timeout', sentence: 'No reply.', mayHaveTakenEffect: true })
    await rig.act(HANG)
    await rig.until(() => rig.codes.includes('cycle-cut-short') || rig.relayChanges.length > 0)
    expect(rig.relayChanges).toEqual([])
    expect(rig.events.find(({ code }) => code === 'cycle-cut-short')?.sentence).toContain('is not armed')
  })

  test('attempts that could not arm the timer are reported as a hold, and do not count as power cycles', async (context) => {
    const rig = losePlace((await rigWith(context, TasmotaServer)).rig)
    const arm = rig.device.arm?.bind(rig.device)
    rig.device.arm = async () => deviceFailure({ code: 'timeout', sentence: 'No reply.', mayHaveTakenEffect: true })
    await rig.act(HANG)
    const listEvents = (wanted: string) => rig.events.filter(({ code }) => code === wanted)
    await rig.until(() => listEvents('cycle-cut-short').length > rig.state.policy.maxCyclesPerOutage)
    await rig.until('recovery-held')
    expect([rig.relayChanges, rig.state.hosts.pve1?.lockout]).toEqual([[], undefined])
    expect(listEvents('recovery-held').map(({ sentence }) => sentence)).toEqual([
      expect.stringContaining('is not armed'),
    ])
    rig.device.arm = arm
    await rig.until('outlets-off')
    expect(rig.state.hosts.pve1).toMatchObject({ outage: { cycles: 1 }, cycleTimes: [expect.anything()] })
  })

  test('an OFF that is so late that the timer may fire before it is refused', async (context) => {
    const rig = await verify(losePlace(await openKasa(context)))
    const operation = () => Object.values(rig.state.operations)[0]
    await rig.act(HANG)
    await rig.until(() => operation()?.outlets[0]?.deviceTimerAt !== undefined)
    const isRefused = (leftMs: number) => {
      const now = addMs(operation()!.outlets[0]!.deviceTimerAt!, -leftMs)
      const holds = listPowerCutHolds(rig.state, rig.state.policy.hosts[0]!, 'recovery', now, operation())
      return holds.some(({ code }) => code === 'may-run-here')
    }
    expect([60_000, 4_000].map(isRefused)).toEqual([false, true])
  })

  test('a test of the timer does not count for a device that has replaced it', async (context) => {
    const rig = await verify(losePlace(await openKasa(context)))
    await rig.act({ kind: 'swap-identity', strip: 'strip', deviceId: 'B2'.repeat(20) })
    await rig.check()
    rig.dispatch({ kind: 'operator', order: { order: 'accept-device', device: 'strip', by: 'test' } })
    await rig.check()
    await expectRefusal(rig, /not known to turn on again/)
  })
})
