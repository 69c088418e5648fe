import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ipmiDriver } from '../../src/drivers/power/fence/ipmi/driver.ts'
import { pingBmcs } from '../../src/drivers/power/fence/ipmi/setup.ts'
import { missingPeers, peerPath } from './find-peer.ts'
import { type Bmc, startBmc } from './ipmi-sim.ts'

const reason = missingPeers('fence_ipmilan', 'ipmitool', 'ipmi_sim')
if (reason !== undefined) console.warn(`skipped: the ipmi driver against OpenIPMI's simulator: ${reason}`)

const PASSWORD = "it's;$9000&co"
Object.assign(process.env, { SIM_PASSWORD: PASSWORD, WRONG_SIM_PASSWORD: 'wrong-9001' })
const never = new AbortController().signal

describe.skipIf(reason)("the ipmi driver, the real agent and OpenIPMI's simulator", () => {
  let dir: string
  let bmc: Bmc

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'ipmi-'))
    bmc = await startBmc(peerPath('ipmi_sim'), dir, PASSWORD)
  })
  afterAll(async () => {
    await bmc?.stop()
    rmSync(dir, { recursive: true, force: true })
  })

  function open(more: object = {}) {
    const programs = { agent: peerPath('fence_ipmilan'), ipmitool: peerPath('ipmitool'), timeout: '60s' }
    const login = { username: 'admin', password: { env: 'SIM_PASSWORD' } }
    return ipmiDriver.create(
      'bmc',
      ipmiDriver.schema.parse({ address: '127.0.0.1', port: bmc.port, ...programs, ...login, ...more }),
    )
  }

  test('the BMC is identified by its GUID, and the machine follows OFF and ON', async () => {
    const device = await open()
    expect(await device.identify(never)).toMatchObject({ value: { deviceId: 'a123456789abcdefa123456789abcdef' } })
    expect(await device.turnOff('', never, 60_000)).toMatchObject({ value: { state: 'off' } })
    expect(await device.turnOn('', never)).toMatchObject({ value: { state: 'on' } })
    expect(bmc.calls().filter((call) => call.startsWith('set'))).toEqual(['set power 0', 'set power 1'])
  })

  test.for([
    [{ password: { env: 'WRONG_SIM_PASSWORD' } }, 'rejected the password'],
    [{ username: 'nobody' }, 'does not recognize the username'],
    [{ cipher: 17 }, 'rejected the cipher suite'],
  ] as const)('with %j the error says that it %s', async ([settings, words]) => {
    expect(await (await open(settings)).identify(never)).toMatchObject({
      error: { sentence: expect.stringContaining(words) },
    })
  })

  test('discover finds the BMC without a login', async () => {
    const search = () => pingBmcs({ bindAddress: '127.0.0.1', broadcastAddress: '127.0.0.1', waitMs: 200 }, bmc.port)
    await expect.poll(search).toMatchObject({ value: [{ address: '127.0.0.1', protocol: 'IPMI' }] })
  })
})
