import { describe, expect, test } from 'vitest'
import { callHomeAssistantApi, parseSensorWatts } from '../../src/drivers/power/home-assistant/api.ts'
import { homeAssistantDriver } from '../../src/drivers/power/home-assistant/driver.ts'
import { HomeAssistantServer } from '../../src/lab/servers/switches/home-assistant.ts'
import { NutPduServer } from '../../src/lab/servers/switches/nut-pdu.ts'
import type { SwitchServer } from '../../src/lab/servers/switches/switch-server.ts'
import type { Outlet } from '../../src/lab/world/index.ts'
import { ADDRESS, rigWith } from './rig.ts'

test('a hub that runs on the host that it switches is refused', async (context) => {
  for (const Kind of [HomeAssistantServer, NutPduServer]) {
    const opening = rigWith<SwitchServer>(context, Kind, {}, { address: ADDRESS, host: { address: ADDRESS } })
    await expect(opening).rejects.toThrow('impossible to turn the host back on')
  }
})

describe('Home Assistant', () => {
  test.for([
    [8123, true],
    [8124, false],
  ])('the error for Home Assistant’s closed port %i suggests port 80: %s', async ([port, isSuggested], { signal }) => {
    const hub = { url: `http://127.0.0.146:${port}`, token: { reveal: () => 'secret' }, timeout: 60_000 }
    const { error } = await callHomeAssistantApi(hub, 'states', { signal })
    expect(error.sentence.includes('port 80: try http://127.0.0.146')).toBe(isSuggested)
  })

  test('a plug that drops out before it reports its OFF is not believed to be on', async (context) => {
    class DroppingOut extends HomeAssistantServer {
      protected override switchRelay(outlet: Outlet, on: boolean): boolean {
        this.environment.strip.online = on
        return super.switchRelay(outlet, on)
      }
    }
    const { rig, server } = await rigWith(context, DroppingOut, { integrationType: 'push' })
    await rig.act({ kind: 'hang', host: 'pve1' })
    await rig.until('on-failed')
    server.restart()
    await rig.pass(180_000)
    const { driver: _, ...written } = rig.emulator.settings
    const settings = homeAssistantDriver.schema.parse({ ...written, timeout: '60s', verifyWithin: '0s' })
    const afterOwnRestart = await homeAssistantDriver.create('strip', settings)
    expect(await afterOwnRestart.turnOn('', context.signal)).toMatchObject({ error: { code: 'refused' } })
    expect(rig.events.filter(({ sentence }) => sentence.includes('verified'))).toEqual([])
    await rig.act({ kind: 'strip-online', strip: 'strip' })
    await rig.until('host-recovered')
    expect(rig.relayChanges).toEqual(['0 off by command', '0 on by command'])
  })

  test('after an OFF without effect, only its power sensor can show that the plug is still on', async (context) => {
    const ends = { 'cycle-failed': {}, 'on-failed': { powerSensor: undefined } }
    for (const [end, device] of Object.entries(ends)) {
      const { rig, server } = await rigWith(context, HomeAssistantServer, { integrationType: 'push' }, { device })
      server.scheduleFault({ kind: 'ack-without-applying', count: 99 })
      rig.order('cycle')
      await rig.until(() => rig.codes.some((code) => code in ends))
      expect(rig.codes.filter((code) => code in ends)).toEqual([end])
      server.restart()
      await rig.until('cycle-failed')
    }
  })

  test.for([
    ['only an assumed state', { hasAssumedState: true }, {}],
    ['set `pinDevice: false`', { isAdministrator: false }, {}],
    ['the entity switch.typo does not exist', {}, { entity: 'switch.typo' }],
  ] as const)('the first check of Home Assistant reports: %s', async ([words, traits, device], context) => {
    const { rig } = await rigWith(context, HomeAssistantServer, traits, { device })
    expect(rig.failures).toMatchObject([{ sentence: expect.stringContaining(words) }])
  })

  test('an ordinary user can cycle without pinning, and with a sensor that is gone', async (context) => {
    const device = { pinDevice: false, powerSensor: 'sensor.gone' }
    const { rig } = await rigWith(
      context,
      HomeAssistantServer,
      { isAdministrator: false, integrationType: 'push' },
      { device },
    )
    rig.order('cycle')
    await rig.until('cycle-done')
    expect(rig.relayChanges).toEqual(['0 off by command', '0 on by command'])
  })

  test.for(['all', 'switch.a,switch.b', "switch.a')", 'input_boolean.a'])(
    'the entity %s is refused',
    async (entity, context) => {
      await expect(rigWith(context, HomeAssistantServer, {}, { device: { entity } })).rejects.toThrow(
        'a single switch or light entity',
      )
    },
  )

  test.for([
    ['61.5', 'W', 61.5],
    ['0.5', 'kW', 500],
    ['12', 'kWh', undefined],
    ['unavailable', 'W', undefined],
    ['', 'W', undefined],
  ] as const)('a sensor that says "%s" %s gives %s watts', ([state, unit_of_measurement, watts]) => {
    expect(
      parseSensorWatts({ entity_id: 'sensor.a', last_changed: '', state, attributes: { unit_of_measurement } }),
    ).toBe(watts)
  })
})

describe('NUT', () => {
  test('after a command, an outlet is unknown until the driver has polled it', async (context) => {
    const { rig, server } = await rigWith(context, NutPduServer, {}, { device: { verifyWithin: '5m' } })
    server.isBetweenPolls = true
    server.scheduleFault({ kind: 'lose-answer', count: 1 })
    expect(await rig.device.turnOff('1', context.signal, 60_000)).toMatchObject({ error: { mayHaveTakenEffect: true } })
    expect(await rig.device.readAll(context.signal)).toMatchObject({ value: [{ state: 'unknown' }, { state: 'on' }] })
    server.isBetweenPolls = false
    expect(await rig.device.read('1', context.signal)).toMatchObject({ value: { state: 'off' } })
  })

  test('an ON for an outlet that is on is verified once a poll must have happened', async (context) => {
    const { rig } = await rigWith(context, NutPduServer, {}, { device: { verifyWithin: '500ms' } })
    expect(await rig.device.turnOn('1', context.signal)).toMatchObject({ value: { state: 'on' } })
  })

  test('the NUT timer is used only if it is configured', async (context) => {
    const { rig } = await rigWith(context, NutPduServer, {}, { device: { timer: undefined } })
    rig.order('cycle')
    await rig.until('cycle-done')
    expect(rig.world.armedTimerCount).toBe(0)
  })
})
