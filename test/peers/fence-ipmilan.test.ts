import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { fenceDriver, schema } from '../../src/drivers/power/fence/driver.ts'
import type { DeviceOutcome } from '../../src/ports/power-device.ts'
import { missingPeers, peerPath } from './find-peer.ts'
import { type Bmc, freeUdpPort, startBmc } from './ipmi-sim.ts'

const reason = missingPeers('fence_ipmilan', 'ipmitool', 'ipmi_sim')
if (reason !== undefined) console.warn(`skipped: the real fence_ipmilan against a BMC: ${reason}`)

// This password would break if a shell interpreted it on its way to ipmitool.
const PASSWORD = "it's;$9000&co"
const never = new AbortController().signal

describe.skipIf(reason)('fence_ipmilan against a BMC', () => {
  let dir: string
  let bmc: Bmc

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'bmc-'))
    writeFileSync(join(dir, 'password'), PASSWORD)
    writeFileSync(join(dir, 'wrong-password'), 'wrong-9001')
    bmc = await startBmc(peerPath('ipmi_sim'), dir, PASSWORD)
  })
  afterAll(async () => {
    await bmc?.stop()
    rmSync(dir, { recursive: true, force: true })
  })

  function device(options: Record<string, unknown> = {}) {
    const settings = schema.parse({
      agent: peerPath('fence_ipmilan'),
      options: {
        ip: '127.0.0.1',
        ipport: bmc.port,
        username: 'admin',
        password: { file: join(dir, 'password') },
        lanplus: true,
        // Without this setting each call searches for a cipher suite first, which takes about ten seconds.
        cipher: 3,
        ipmitool_path: peerPath('ipmitool'),
        ...options,
      },
    })
    return fenceDriver.create('bmc', settings)
  }

  test('fence_ipmilan reports the identity and the power state of the BMC', async () => {
    expect(await (await device()).identify(never)).toEqual({
      ok: true,
      value: {
        deviceId: `fence_ipmilan ip=127.0.0.1 ipport=${bmc.port}`,
        model: 'fence_ipmilan',
        transport: 'fence agent',
        outlets: [{ outlet: '', state: 'on' }],
      },
    })
  })

  test('fence_ipmilan turns the machine off and on', async () => {
    expect(await (await device()).turnOff('', never)).toEqual({ ok: true, value: { outlet: '', state: 'off' } })
    expect(bmc.power()).toBe('off')
    expect(await (await device()).read('', never)).toEqual({ ok: true, value: { outlet: '', state: 'off' } })
    expect(await (await device()).turnOff('', never)).toMatchObject({ ok: true, value: { state: 'off' } })
    expect(await (await device()).turnOn('', never)).toEqual({ ok: true, value: { outlet: '', state: 'on' } })
    expect(bmc.power()).toBe('on')
    const orders = bmc.calls().filter((call) => call.startsWith('set'))
    expect(orders).toEqual(['set power 0', 'set power 1'])
  })

  test('with a wrong password fence_ipmilan neither reads nor switches, and the password is never shown', async () => {
    const before = bmc.calls().length
    const wrong = await device({ password: { file: join(dir, 'wrong-password') }, verbose: true })
    for (const outcome of [await wrong.identify(never), await wrong.turnOff('', never)] as DeviceOutcome<unknown>[]) {
      expect(outcome).toMatchObject({ ok: false, error: { code: 'agent-failed' } })
      expect(JSON.stringify(outcome)).toContain('a wrong password')
      expect(JSON.stringify(outcome)).not.toContain('wrong-9001')
    }
    expect(bmc.calls().length).toBe(before)
    expect(bmc.power()).toBe('on')
  })

  test('fence_ipmilan reports that no BMC responds at the address', async () => {
    const nobody = await device({ ipport: await freeUdpPort(), power_timeout: 2, ipmitool_timeout: 1 })
    expect(await nobody.read('', never)).toMatchObject({
      ok: false,
      error: { code: 'timeout', mayHaveTakenEffect: false },
    })
  })

  test('a missing ipmitool is reported as a failure that cannot have switched anything', async () => {
    const outcome = await (await device({ ipmitool_path: join(dir, 'no-ipmitool') })).turnOff('', never)
    expect(outcome).toMatchObject({ ok: false, error: { code: 'refused', mayHaveTakenEffect: false } })
    expect(JSON.stringify(outcome)).toContain('Ipmitool not found or not accessible')
  })

  test('a command that the BMC acknowledges but does not execute counts as a failure', async () => {
    bmc.jam()
    const outcome = await (await device({ power_timeout: 2 })).turnOff('', never)
    expect(outcome).toMatchObject({ ok: false, error: { code: 'timeout', mayHaveTakenEffect: true } })
    expect(bmc.calls()).toContain('set power 0')
    expect(bmc.power()).toBe('on')
  })
})
