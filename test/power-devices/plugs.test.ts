import { describe, expect, test } from 'vitest'
import { buildDigestAuthorization } from '../../src/drivers/power/shelly/client.ts'
import { ShellyGen1Server, ShellyGen2Server } from '../../src/lab/servers/switches/shelly.ts'
import {
  HttpSwitchServer,
  type SwitchRequest,
  type SwitchResponse,
  type SwitchServer,
} from '../../src/lab/servers/switches/switch-server.ts'
import { TasmotaServer } from '../../src/lab/servers/switches/tasmota.ts'
import { advanceTo } from '../../src/lab/world/index.ts'
import { createSite, rigWith } from './rig.ts'
import { LOGIN } from './subjects.ts'

describe.for([ShellyGen1Server, ShellyGen2Server, TasmotaServer].map((Kind) => [Kind.name, Kind] as const))(
  '%s',
  ([, Kind]) => {
    test('names, states and watts are read for each outlet', async (context) => {
      const { rig } = await rigWith<SwitchServer>(context, Kind)
      await rig.act({ kind: 'person-switches', strip: 'strip', outlet: 1, on: false })
      expect(await rig.device.readAll(context.signal)).toMatchObject({
        value: [
          { alias: 'pve1', state: 'on', watts: 60 },
          { alias: 'nas', state: 'off', watts: 0 },
        ],
      })
    })

    test('the uptime of the device is read, so that a blackout between two polls is noticed', async (context) => {
      const { rig } = await rigWith<SwitchServer>(context, Kind)
      await rig.pass(60_000)
      await rig.act({ kind: 'mains-off' })
      await rig.act({ kind: 'mains-on' })
      advanceTo(rig.world, rig.world.nowMs + 40_000)
      await rig.check()
      expect(rig.state.liveDevices.strip?.readings[rig.emulator.outlet]?.onForMs).toBe(40_000)
    })

    test('if a device starts to require a login, the error says what to configure', async (context) => {
      const { rig, server } = await rigWith<SwitchServer>(context, Kind, { login: undefined })
      server.login = LOGIN
      await rig.check()
      expect(rig.failures).toMatchObject([
        { code: 'credentials-refused', sentence: expect.stringContaining('set `password`') },
      ])
    })

    test('no OFF is sent late, to an unknown outlet, or to a device that was just swapped', async (context) => {
      const { rig } = await rigWith<SwitchServer>(context, Kind)
      const off = (outlet: string, withinMs = 60_000) => rig.device.turnOff(outlet, context.signal, withinMs)
      const refused = (code: string) => ({ error: { code, mayHaveTakenEffect: false } })
      expect(await off(rig.emulator.outlet, 0)).toMatchObject(refused('timeout'))
      expect(await off('7')).toMatchObject(refused('no-such-outlet'))
      await rig.act({ kind: 'swap-identity', strip: 'strip', deviceId: 'B2'.repeat(20) })
      expect(await off(rig.emulator.outlet)).toMatchObject(refused('identity-mismatch'))
      expect(rig.relayChanges).toEqual([])
    })

    test('an OFF that is meant to last arms no timer', async (context) => {
      const { rig } = await rigWith<SwitchServer>(context, Kind)
      rig.order('off', { untilMs: 'release' })
      await rig.until('outlets-off')
      expect(rig.world.armedTimerCount).toBe(0)
    })
  },
)

describe('Shelly', () => {
  test('the digest is that of the example in RFC 7616', () => {
    const challenge = 'Digest realm="http-auth@example.org", nonce="7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v"'
    const request = {
      method: 'GET',
      uri: '/dir/index.html',
      count: 1,
      cnonce: 'f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ',
    }
    expect(buildDigestAuthorization(challenge, 'Mufasa', 'Circle of Life', request)).toContain(
      'response="753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1"',
    )
  })

  test('a device that has asked for a digest never gets the password itself', async (context) => {
    class Downgrading extends ShellyGen2Server {
      heard: unknown[] | undefined
      protected override handleRequest(request: SwitchRequest): SwitchResponse {
        if (this.heard === undefined || request.url.pathname === '/shelly') return super.handleRequest(request)
        this.heard.push(request.headers.authorization?.split(' ')[0])
        return { status: 401, headers: { 'www-authenticate': 'Basic realm="x"' }, body: '' }
      }
    }
    const { rig, server } = await rigWith(context, Downgrading)
    server.heard = []
    await rig.check()
    expect(server.heard).toEqual(['Digest', 'Digest'])
  })

  test('a Shelly that answers 429 is asked for one new challenge for each request', async (context) => {
    class Throttling extends ShellyGen2Server {
      throttles: 'nothing' | 'old nonce' | 'everything' = 'nothing'
      refusals = 0
      protected override handleRequest(request: SwitchRequest): SwitchResponse {
        if (request.url.pathname === '/shelly') return super.handleRequest(request)
        if (this.throttles === 'old nonce' && request.headers.authorization === undefined) this.throttles = 'nothing'
        if (this.throttles === 'nothing') return super.handleRequest(request)
        this.refusals += 1
        return { status: 429, body: '' }
      }
    }
    const { rig, server } = await rigWith(context, Throttling)
    const read = async (throttles: Throttling['throttles']) => {
      Object.assign(server, { throttles, refusals: 0 })
      const { ok } = await rig.device.readAll(context.signal)
      return { ok, refusals: server.refusals }
    }
    expect(await read('old nonce')).toEqual({ ok: true, refusals: 1 })
    expect(await read('everything')).toEqual({ ok: false, refusals: 2 })
    expect(await read('everything')).toEqual({ ok: false, refusals: 1 })
    expect(await read('nothing')).toEqual({ ok: true, refusals: 0 })
  })

  test('an ON that "auto off" would undo is reported instead of verified', async (context) => {
    const { rig } = await rigWith(context, ShellyGen2Server, { autoOffSeconds: 3600 })
    rig.order('cycle')
    await rig.until('on-failed')
    expect(rig.events.find(({ code }) => code === 'on-failed')?.sentence).toContain('disable "auto off"')
  })

  test('the 0 W of a model without a meter do not block recovery', async (context) => {
    const { rig } = await rigWith(context, ShellyGen1Server, { hasMeter: false })
    await rig.act({ kind: 'hang', host: 'pve1' })
    await rig.until('host-recovered')
    expect(rig.state.liveDevices.strip?.readings['0']?.watts).toBeUndefined()
  })
})

describe('Tasmota', () => {
  test.for([true, false])(
    'a strip with its own words for ON and OFF is cycled (old firmware: %s)',
    async (hasOldFirmware, context) => {
      const { rig } = await rigWith(context, TasmotaServer, { hasOldFirmware, stateLabels: { on: 'AN', off: 'AUS' } })
      rig.order('cycle')
      await rig.until('cycle-done')
      expect(rig.relayChanges).toEqual(['0 off by command', '0 on by command'])
      expect(rig.world.armedTimerCount).toBe(hasOldFirmware ? 0 : 1)
    },
  )

  test('old firmware refuses a login with status 200', async (context) => {
    const { rig, server } = await rigWith(context, TasmotaServer, { hasOldFirmware: true })
    server.login = { ...LOGIN, password: 'another' }
    await rig.check()
    expect(rig.failures).toMatchObject([{ code: 'credentials-refused' }])
  })

  test('one meter counts for a plug, and not for an outlet of a strip', async (context) => {
    const site = createSite()
    const plug = await rigWith(
      context,
      TasmotaServer,
      {},
      { site: { ...site, strip: { ...site.strip, outlets: site.strip.outlets.slice(0, 1) } } },
    )
    const strip = await rigWith(context, TasmotaServer, { hasSharedMeter: true })
    expect([plug, strip].map(({ rig }) => rig.state.liveDevices.strip?.readings['1']?.watts)).toEqual([60, undefined])
  })

  test('outlet 0, which would be every relay, is refused', async (context) => {
    const host = { power: [{ device: 'strip', outlet: 0 }] }
    await expect(rigWith(context, TasmotaServer, {}, { host })).rejects.toThrow('strip has no outlet 0')
    const { rig } = await rigWith(context, TasmotaServer)
    expect(await rig.device.turnOff('0', context.signal, 60_000)).toMatchObject({ error: { code: 'no-such-outlet' } })
    expect(rig.relayChanges).toEqual([])
  })
})

test.for(['shelly', 'tasmota'])(
  '%s: a response from some other web server causes an error that does not quote it',
  async (driver, context) => {
    class Stranger extends HttpSwitchServer {
      status = 200
      settings = (password: object) => ({ driver, address: this.address, port: this.port, password })
      override outletName = () => '1'
      protected handleRequest = ({ url }: SwitchRequest) => ({ status: this.status, body: `<html>${url}` })
    }
    const { rig, server } = await rigWith(context, Stranger)
    for (server.status of [302, 404, 503]) await rig.check()
    expect(rig.failures.map(({ code }) => code)).toEqual(['malformed-answer', 'refused', 'refused', 'unreachable'])
    expect(JSON.stringify(rig.failures)).not.toMatch(/html|c0rrect/)
  },
)
