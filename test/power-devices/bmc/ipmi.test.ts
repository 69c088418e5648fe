import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { ipmiDriver } from '../../../src/drivers/power/fence/ipmi/driver.ts'
import { missingPeers } from '../../peers/find-peer.ts'
import { IpmiDevice } from '../agent-device.ts'
import { ADDRESS, createSite } from '../rig.ts'
import { LOGIN, SECRET } from '../subjects.ts'

const reason = missingPeers('ipmitool')
if (reason !== undefined) console.warn(`skipped: the ipmi driver against the lab's BMC: ${reason}`)

const never = new AbortController().signal
process.env.LONG_IPMI_PASSWORD = 'x'.repeat(21)

async function open(traits: Partial<IpmiDevice>, more: object = {}) {
  const server = await Object.assign(new IpmiDevice(createSite(), LOGIN), traits).listen(ADDRESS, 0)
  onTestFinished(() => server.stop())
  const { driver: _, ...settings } = server.settings(SECRET)
  return ipmiDriver.create('bmc', ipmiDriver.schema.parse({ ...settings, timeout: '60s', ...more }))
}

describe.skipIf(reason)('the ipmi driver', () => {
  test('cipher suite 17 is found, and passed on to the agent', async () => {
    const device = await open({ cipher: 17 })
    expect(await device.turnOff('', never, 60_000)).toMatchObject({ value: { state: 'off' } })
  })

  test.for([
    [0, 'off'],
    [1, 'last'],
    [2, 'on'],
  ] as const)('the restore policy %i is read as %s', async ([bits, restorePolicy]) => {
    const device = await open({ restorePolicy: bits })
    await expect
      .poll(() => device.read('', never), { interval: 1_500, timeout: 20_000 })
      .toMatchObject({ value: { state: 'on', restorePolicy } })
  })

  test.for(['unused', 'limited', 'ignored'] as const)(
    'a BMC whose suite 3 is %s is read with 17',
    async (cipherMismatchBehavior) => {
      const device = await open({ cipher: 17, cipherMismatchBehavior }, { timeout: '13s' })
      expect(await device.identify(never)).toMatchObject({ value: { transport: 'IPMI 2.0 with cipher suite 17' } })
    },
  )

  test('a slow agent has to start in time, can be stopped, and may finish later', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'slow-agent-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    const agent = join(dir, 'agent')
    writeFileSync(agent, `#!/bin/sh\nsleep 2\nexec '${import.meta.dirname}/../ipmi-agent.sh'\n`, { mode: 0o755 })
    const device = await open({}, { agent })
    await device.identify(never)
    expect(await device.turnOff('', never, 0)).toMatchObject({ error: { code: 'timeout', mayHaveTakenEffect: false } })
    expect(await device.turnOff('', AbortSignal.timeout(1))).toMatchObject({ error: { code: 'aborted' } })
    expect(await device.read('', never)).toMatchObject({ value: { state: 'on' } })
    expect(await device.turnOff('', never, 1900)).toMatchObject({ value: { state: 'off' } })
  })

  test('a BMC without a GUID is identified by its address', async () => {
    const device = await open({ guidCompletionCode: 0xc1 })
    expect(await device.identify(never)).toMatchObject({ value: { deviceId: expect.stringContaining(ADDRESS) } })
  })

  test.for<[string, Partial<IpmiDevice>, object, string, string]>([
    ['a busy BMC, which keeps its identity,', { guidCompletionCode: 0xc0 }, {}, 'agent-failed', 'Node busy'],
    ['a user who may only read', { privilege: 2 }, {}, 'credentials-refused', 'privilege'],
    ['a cipher suite that is disabled', { cipher: 17 }, { cipher: 3 }, 'protocol-unsupported', 'set cipher'],
    [
      'an unused suite',
      { cipher: 17, cipherMismatchBehavior: 'unused' },
      { cipher: 3 },
      'protocol-unsupported',
      'set cipher',
    ],
    ['a password that is too long', {}, { password: { env: 'LONG_IPMI_PASSWORD' } }, 'credentials-refused', '20 bytes'],
    ['a missing ipmitool', {}, { ipmitool: '/nonexistent' }, 'agent-failed', 'package ipmitool'],
    ['a missing agent', {}, { agent: '/nonexistent' }, 'agent-failed', 'fence-agents'],
    ['a broken agent', {}, { agent: '/bin/false' }, 'agent-failed', 'exit code 1'],
  ])('%s is reported by the regular check', async ([, traits, settings, code, words]) => {
    const device = await open(traits, settings)
    expect(await device.identify(never)).toMatchObject({ error: { code, sentence: expect.stringContaining(words) } })
  })
})

test.for([{ cipher: 0 }, { address: 'bmc -v' }, { ipmitool: '/my tools/ipmitool' }, { username: 'a\nb' }])(
  'the setting %j is refused',
  (bad) => {
    const good = { address: 'bmc', username: 'admin', password: SECRET }
    expect([good, { ...good, ...bad }].map((each) => ipmiDriver.schema.safeParse(each).success)).toEqual([true, false])
  },
)

test.for([
  ['is rejected', 'echo "RAKP 2 HMAC is invalid" >&2; exit 1'],
  ['hangs', 'exec sleep 600'],
])('a request for the restore policy that %s disturbs no read, and is not repeated', async ([, reaction]) => {
  const directory = mkdtempSync(join(tmpdir(), 'ipmi-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const wrapper = join(directory, 'wrapper')
  const script = `#!/bin/sh
case "$*" in
  *'chassis status') echo asked >> "$0.log"; ${reaction} ;;
  *'chassis power status') echo 'Chassis Power is on' ;;
  *raw*) echo ${'ab'.repeat(16)} ;;
  *) cat > /dev/null; echo 'Status: ON' ;;
esac`
  writeFileSync(wrapper, script, { mode: 0o755 })
  const settings = { address: ADDRESS, username: 'user', password: SECRET, ipmitool: wrapper, agent: wrapper }
  const device = await ipmiDriver.create('bmc', ipmiDriver.schema.parse(settings))
  onTestFinished(() => device.close())
  for (let reads = 0; reads < 2; reads += 1) {
    expect(await device.read('', AbortSignal.timeout(10_000))).toMatchObject({ value: { state: 'on' } })
    await sleep(1_500)
    await expect.poll(() => readFileSync(`${wrapper}.log`, 'utf8'), { timeout: 10_000 }).toBe('asked\n')
  }
})
