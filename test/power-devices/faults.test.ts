import { expect, test } from 'vitest'
import { setup } from '../../src/drivers/power/shelly/setup.ts'
import { fillMissingOutletReadings } from '../../src/engine/unlisted-outlets.ts'
import { listDeviceViews } from '../../src/http/views/power.ts'
import { HomeAssistantServer } from '../../src/lab/servers/switches/home-assistant.ts'
import { ShellyGen1Server, ShellyGen2Server } from '../../src/lab/servers/switches/shelly.ts'
import type { SwitchRequest, SwitchResponse, SwitchServer } from '../../src/lab/servers/switches/switch-server.ts'
import { TasmotaServer } from '../../src/lab/servers/switches/tasmota.ts'
import { createSite, type Rig, rigWith } from './rig.ts'
import { LOGIN } from './subjects.ts'

const faultsOf = (rig: Rig) => listDeviceViews(rig.state, rig.now())[0]?.faults?.map(({ code }) => code)
const alertsOf = (rig: Rig) => Object.keys(rig.state.alerts).map((key) => key.split('/')[0])

test.for([
  [{ powerLock: 1 }, 'outlet-locked', 'OutletCannotRecover', TasmotaServer],
  [{ powerOnState: 4 }, 'outlet-locked', 'OutletCannotRecover', TasmotaServer],
  [{ pulseTime: 50 }, 'outlet-auto-off', 'OutletCannotRecover', TasmotaServer],
  [{ powerOnState: 0 }, 'outlet-stays-off', 'OutletStaysOff', TasmotaServer],
  [{ initialState: 'switch' }, 'outlet-stays-off', 'OutletStaysOff', ShellyGen1Server],
  [{ initialState: 'off' }, 'outlet-stays-off', 'OutletStaysOff', ShellyGen2Server],
  [{ autoOffSeconds: 60 }, 'outlet-auto-off', 'OutletCannotRecover', ShellyGen2Server],
] as const)('%j is reported as %s while the host is up', async ([traits, code, alert, Kind], context) => {
  const { rig, server } = await rigWith<SwitchServer>(context, Kind)
  expect(faultsOf(rig)).toBeUndefined()
  Object.assign(server, traits)
  await rig.check()
  await rig.check()
  expect(faultsOf(rig)).toEqual([code])
  expect(alertsOf(rig)).toContain(alert)
  expect(rig.codes.filter((each) => each === 'outlet-fault')).toHaveLength(1)
})

test('an unknown state is a fault from the second check on', async (context) => {
  const { rig } = await rigWith(context, TasmotaServer)
  const check = () => {
    rig.dispatch({ kind: 'device-read', device: 'strip', readings: { '1': { state: 'unknown', at: rig.now() } } })
    return faultsOf(rig)
  }
  expect([check(), check()]).toEqual([undefined, ['outlet-unreadable']])
  expect(alertsOf(rig)).toContain('OutletCannotRecover')
})

test('an outlet that a device omits from its list is read individually', async (context) => {
  const { rig } = await rigWith(context, TasmotaServer)
  const device = Object.assign(rig.device, { listsAllOutlets: false })
  const readings = await fillMissingOutletReadings(device, [], ['1', '7'], context.signal)
  expect(readings.map(({ state }) => state)).toEqual(['on', 'unknown'])
})

test.for([1, 2])(
  'the overheating shutoff of a Gen %i Shelly is not mistaken for a manual OFF, even after it has cooled',
  async (gen, context) => {
    const { rig, server } = await rigWith<SwitchServer>(context, gen === 1 ? ShellyGen1Server : ShellyGen2Server)
    await rig.act({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
    for (const error of ['overtemp', undefined]) {
      Object.assign(server, { error })
      await rig.check()
      await rig.pass(300_000)
    }
    expect(alertsOf(rig)).toContain('OutletTripped')
    expect(JSON.stringify(rig.events)).not.toContain('without a command')
    expect(rig.relayChanges).toEqual(['0 off by person'])
  },
)

test('firmware that acknowledges unknown commands is reported, and cycled without a timer', async (context) => {
  const { rig } = await rigWith(context, TasmotaServer, { isOpenBeken: true })
  expect(faultsOf(rig)).toEqual(['outlet-ignores-commands'])
  rig.order('cycle')
  await rig.until('cycle-done')
  expect(rig.relayChanges).toEqual(['0 off by command', '0 on by command'])
})

test('a plug that Home Assistant lists as a light is cycled', async (context) => {
  const { rig } = await rigWith(context, HomeAssistantServer, { domain: 'light' })
  rig.order('cycle')
  await rig.until('cycle-done')
  expect(rig.relayChanges).toEqual(['0 off by command', '0 on by command'])
})

test('a Shelly that starts to redirect to HTTPS is still cycled, and init pins its certificate', async (context) => {
  class Redirecting extends ShellyGen2Server {
    origin: string | undefined
    protected override handleRequest(request: SwitchRequest): SwitchResponse {
      if (this.origin === undefined) return super.handleRequest(request)
      return { status: 307, headers: { location: this.origin + request.url.pathname }, body: '' }
    }
  }
  const site = createSite()
  const { rig, server } = await rigWith(context, Redirecting, {}, { site })
  const secure = await Object.assign(new ShellyGen2Server(site, LOGIN), { hasTls: true }).listen(server.address, 0)
  context.onTestFinished(() => secure.stop())
  server.origin = `https://${secure.address}:${secure.port}`
  rig.order('cycle')
  await rig.until('cycle-done')
  expect(rig.relayChanges).toEqual(['0 off by command', '0 on by command'])
  const section = await setup.buildConfigSection({ address: server.address, port: server.port, overrides: {} })
  const keys = section.ok && Object.fromEntries(section.value.map(({ key, value }) => [key, value]))
  expect(keys).toMatchObject({ port: secure.port, https: true, tls: { fingerprint: expect.any(String) } })
})
