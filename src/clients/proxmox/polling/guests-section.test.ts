import { describe, expect, test } from 'vitest'
import { fakeEndpoint } from '../../../../test/support/clients/proxmox/fake-endpoint.ts'
import type { ResponseScript } from '../../../../test/support/clients/proxmox/pve-server.ts'
import { findSchemaViolations } from '../../../../test/support/clients/proxmox/schema.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import type { GuestResource, Resources } from '../../../core/cluster/types.ts'
import { readResources } from '../reading/resources.ts'
import { GuestsSection } from './guests-section.ts'

function guests(
  count: number,
  change: (row: Record<string, unknown>) => object = () => ({}),
): readonly GuestResource[] {
  const rows = Array.from({ length: count }, (_, i) => {
    const row = { type: i % 5 === 4 ? 'lxc' : 'qemu', vmid: 100 + i, node: 'pve1', name: `g${i}`, status: 'running' }
    return { ...row, uptime: 3600, ...change(row) }
  })
  return readResources(rows)?.guests ?? []
}

function section(
  script: ResponseScript = ({ path }) =>
    path.endsWith('/config') ? { data: { onboot: 1, agent: '1' } } : { data: [] },
) {
  const clock = new ManualClock()
  const endpoint = fakeEndpoint('x', clock, script)
  const reader = new GuestsSection(() => 0.5)
  const read = async (rows: readonly GuestResource[], node = 'pve1', storages: Resources['storages'] = []) => {
    const before = endpoint.receivedRequests.length
    const resources: Resources = { guests: rows, nodes: [], storages }
    const request: Parameters<GuestsSection['read']>[0]['request'] = (request) =>
      endpoint.call(request, { section: 'guests' })
    const outcome = await reader.read({ node, request, now: () => clock.now(), resources })
    const value = outcome.ok && 'value' in outcome ? outcome.value : undefined
    const asked = endpoint.receivedRequests.slice(before)
    return { outcome, value, asked, configs: asked.filter(({ path }) => path.endsWith('/config')).length }
  }
  return { clock, endpoint, read }
}

test('the settings of 500 guests are read within twenty polls, and then rarely for an hour', async () => {
  const { clock, read } = section()
  const rows = guests(500)
  const each: number[] = []
  for (let i = 0; i < 20; i += 1) each.push((await read(rows)).configs)
  expect(each).toEqual(Array(20).fill(25))
  for (let i = 0; i < 200; i += 1) {
    expect((await read(rows)).configs).toBe(0)
    await clock.advance(15_000)
  }
  expect(Object.keys((await read(rows)).value ?? {})).toHaveLength(500)
  await clock.advance(3_600_000)
  expect((await read(rows)).configs).toBe(25)
})

test('a guest whose resource row changed is read before those whose data has expired', async () => {
  const { clock, read } = section()
  await read(guests(10))
  expect((await read(guests(10))).configs).toBe(0)
  await clock.advance(3_600_000)
  const { asked } = await read(guests(10, ({ vmid }) => (vmid === 107 ? { lock: 'backup' } : {})))
  expect(asked[0]?.path).toBe('/nodes/pve1/qemu/107/config')
})

test('when a storage goes away, the disks of each guest are read once more, and no agent is asked', async () => {
  const config = { agent: '1', scsi0: 'local:vm-100-disk-0' }
  const { read } = section(({ path }) => ({ data: path.endsWith('/config') ? config : [] }))
  const nas = (status: string) => readResources([{ type: 'storage', node: 'pve1', storage: 'nas', status }])?.storages
  await read(guests(1), 'pve1', nas('available'))
  config.scsi0 = 'nas:100/vm-100-disk-0.qcow2'
  const { asked, value } = await read(guests(1), 'pve1', nas('unknown'))
  expect([asked.length, value?.['qemu/100']?.storages]).toEqual([1, ['nas']])
  expect((await read(guests(1), 'pve1', nas('unknown'))).asked).toEqual([])
})

test('the agent of a VM is not asked for its addresses during a backup, and the known ones are kept', async () => {
  const interfaces = { result: [{ name: 'eth0', 'ip-addresses': [{ 'ip-address': '192.0.2.7' }] }] }
  const { read } = section(({ path }) => ({ data: path.endsWith('/config') ? { agent: '1' } : interfaces }))
  await read(guests(1))
  const { asked, value } = await read(guests(1, () => ({ lock: 'backup' })))
  expect([asked.length, value?.['qemu/100']?.addresses]).toEqual([1, ['192.0.2.7']])
})

test.each([
  [5, 1],
  [600, 0],
])('a VM without an address after %i seconds of uptime gets %i more reads within a minute', async (uptime, reads) => {
  const { clock, read } = section()
  const rows = guests(1, () => ({ uptime }))
  await read(rows)
  await clock.advance(60_000)
  expect((await read(rows)).configs).toBe(reads)
})

test('guests on other nodes are not read, and a guest that moved away is dropped', async () => {
  const { read } = section()
  await read(guests(3))
  const { value, asked } = await read(guests(3, ({ vmid }) => (vmid === 101 ? { node: 'pve2' } : {})))
  expect(asked).toEqual([])
  expect(Object.keys(value ?? {})).toEqual(['qemu/100', 'qemu/102'])
})

test('no guest is read or reported before the resources are known', async () => {
  const reader = new GuestsSection(() => 0)
  const clock = new ManualClock()
  const request = () => Promise.reject(new Error('nothing is asked'))
  expect(await reader.read({ node: 'pve1', request, now: () => clock.now() })).toMatchObject({ unchanged: true })
})

describe('addresses', () => {
  const script: ResponseScript = ({ path }) => {
    if (path.endsWith('/config')) return { data: { agent: '1', ipconfig0: 'ip=10.0.0.5/24' } }
    if (path.endsWith('/interfaces')) return { data: [{ name: 'eth0', inet: '10.0.0.6/24' }] }
    return { data: { result: [{ 'ip-addresses': [{ 'ip-address': '10.0.0.5' }, { 'ip-address': '10.0.0.7' }] }] } }
  }

  test('the addresses from the settings, the agent and the container are merged without duplicates', async () => {
    const { value, asked } = await section(script).read(guests(5))
    expect(value?.['qemu/100']?.addresses).toEqual(['10.0.0.5', '10.0.0.7'])
    expect(value?.['lxc/104']?.addresses).toEqual(['10.0.0.5', '10.0.0.6'])
    expect(asked.flatMap(({ method, path, params }) => findSchemaViolations(method, path, params))).toEqual([])
  })

  test('addresses are not requested from a stopped guest', async () => {
    const { asked } = await section(script).read(guests(5, () => ({ status: 'stopped' })))
    expect(asked).toHaveLength(5)
  })

  test('a forbidden agent request is not an error and is not repeated for an hour', async () => {
    const forbidden: ResponseScript = (asked) =>
      /agent/.test(asked.path) ? { status: 403, reason: 'no' } : script(asked)
    const { clock, read } = section(forbidden)
    const first = await read(guests(3))
    expect(first.outcome).toMatchObject({ ok: true })
    expect(first.asked.filter(({ path }) => /agent/.test(path))).toHaveLength(1)
    await clock.advance(3_600_000)
    expect((await read(guests(3))).asked.filter(({ path }) => /agent/.test(path))).toHaveLength(1)
  })
})

describe('failures', () => {
  test('a failure to read one guest does not affect the others', async () => {
    const { read } = section(({ path }) =>
      /101/.test(path)
        ? { status: 500, reason: "Configuration file 'nodes/pve1/qemu-server/101.conf' does not exist" }
        : { data: {} },
    )
    const { outcome, value } = await read(guests(3))
    expect(outcome.ok).toBe(true)
    expect(Object.keys(value ?? {})).toEqual(['qemu/100', 'qemu/102'])
  })

  test('a failure that affects all guests is reported immediately, without trying each guest', async () => {
    const { read } = section(() => ({ status: 403, reason: 'Permission check failed (/vms/100, VM.Audit)' }))
    const { outcome, asked } = await read(guests(30))
    expect(outcome).toMatchObject({ ok: false, code: 'forbidden' })
    expect(asked).toHaveLength(1)
  })
})

test('a guest whose settings cannot be read is reported, and does not hold up the others', async () => {
  const { read } = section(({ path }) => (path.endsWith('/100/config') ? { data: 'nonsense' } : { data: {} }))
  expect((await read(guests(3))).outcome.ok).toBe(false)
  const { outcome, value } = await read(guests(3))
  expect(outcome).toMatchObject({ partialFailure: { code: 'malformed-answer' } })
  expect(Object.keys(value ?? {})).toEqual(['qemu/101', 'qemu/102'])
})

test.each(['qemu', 'lxc'])(
  'the address of a Docker bridge in a guest of type %s is not one of its cards',
  async (type) => {
    const interfaces = [
      { 'hardware-address': '02:42:00:00:00:01', 'ip-addresses': [{ 'ip-address': '172.17.0.1' }] },
      { 'hardware-address': 'bc:24:11:00:00:01', 'ip-addresses': [{ 'ip-address': '192.0.2.7' }] },
    ]
    const config = { agent: '1', net0: 'hwaddr=BC:24:11:00:00:01' }
    const reply = type === 'lxc' ? interfaces : { result: interfaces }
    const { read } = section(({ path }) => ({ data: path.endsWith('/config') ? config : reply }))
    const { value } = await read(guests(1, () => ({ type })))
    expect(value?.[`${type}/100`]?.cardAddresses).toEqual(['192.0.2.7'])
  },
)

test.each(['/config', '/network-get-interfaces'])(
  'the last answer stands while the request for %s fails, and the guest is asked again',
  async (failingPath) => {
    let [address, isFailing] = ['192.0.2.7', false]
    const { clock, read } = section(({ path }) => {
      if (isFailing && path.endsWith(failingPath)) return { status: 500, reason: 'got timeout' }
      const result = [{ name: 'eth0', 'ip-addresses': [{ 'ip-address': address }] }]
      return { data: path.endsWith('/config') ? { onboot: 1, agent: '1' } : { result } }
    })
    const renamed = guests(1, () => ({ name: 'renamed' }))
    await read(guests(1))
    isFailing = true
    expect((await read(renamed)).value?.['qemu/100']).toMatchObject({ onboot: true, addresses: ['192.0.2.7'] })
    await clock.advance(60_000)
    isFailing = false
    address = '192.0.2.8'
    expect((await read(renamed)).value?.['qemu/100']?.addresses).toEqual(['192.0.2.8'])
  },
)
