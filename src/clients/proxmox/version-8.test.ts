import { afterAll, beforeAll, expect, test } from 'vitest'
import { selfSigned } from '../../../test/sockets/certificate.ts'
import { PveServer, type ResponseScript } from '../../../test/support/clients/proxmox/pve-server.ts'
import { recordedText } from '../../../test/support/clients/proxmox/recorded.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { clusterSettingsReading } from '../../core/checks/cluster/failover-readings.ts'
import { type Reading, runReading } from '../../core/checks/frame/reading.ts'
import { containerMemoryReading } from '../../core/checks/guests/container-memory.ts'
import { bondSettingsReading } from '../../core/checks/nodes/bonds.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { SECTIONS } from '../../core/cluster/sections.ts'
import { getNodeLimits } from '../../core/placement/ha-rules.ts'
import type { WritableCluster } from '../../ports/write-access.ts'
import { watchCluster } from './watch.ts'

const UNRECORDED_SECTIONS = ['ceph', 'certificates', 'replication']

/** Serves the recorded answers of cedar, a node of a healthy Proxmox VE 8.4 cluster. Other paths get status 501. */
const replay: ResponseScript = ({ path }) => {
  // These two lists were not recorded, but are requested together with answers that were.
  if (path === '/storage' || path.endsWith('/apt/update')) return { data: [] }
  // Only one guest's configuration was recorded.
  const name = path
    .replace(/\w+\/(?:qemu|lxc)\/\d+\/config$/, 'cedar/qemu/122/config')
    .slice(1)
    .replaceAll('/', '_')
  try {
    const body = recordedText(`healthy-8.4/${name}`)
    const { message } = JSON.parse(body)
    return message === undefined ? { body } : { body, status: 501, reason: message }
  } catch {
    return undefined
  }
}

const clock = new ManualClock()
const server = new PveServer(selfSigned('pve'), replay)
let watch: WritableCluster
const buildModel = () => buildClusterModel(watch.views(), clock.now())
const findGuest = (vmid: number) => buildModel().guests.find((guest) => guest.vmid === vmid)

beforeAll(async () => {
  await server.start()
  const auth = { kind: 'token', id: 'watchdog@pve!watchdog', secret: new InMemorySecret('secret') } as const
  const endpoints = [{ url: server.url }]
  watch = watchCluster(
    { cluster: 'grove', endpoints, auth, tls: { verify: false }, pollMs: 15_000, timeoutMs: 10_000 },
    { clock, random: () => 0.5 },
  )
  // The node's own data can be read only once its name and its guests are known.
  await watch.refresh(['status'])
  await watch.refresh(['resources'])
  await watch.refresh(SECTIONS)
})

afterAll(async () => {
  await watch.close()
  await server.close()
})

async function read<T>(reading: Reading<T>): Promise<T> {
  const steps = runReading(reading, { node: 'cedar', now: clock.now(), clusters: [buildModel()] })
  let step = steps.next()
  while (!step.done) step = steps.next(await watch.checkSource.get(step.value, { section: reading.name }))
  if (!step.value.ok) throw new Error(step.value.sentence)
  return step.value.value as T
}

test('the client reads the nodes, guests and storages of Proxmox VE 8.4', () => {
  const { trusted, nodes, guests, storages } = buildModel()
  expect(Object.keys(watch.views().views.cedar?.errors ?? {}).toSorted()).toEqual(UNRECORDED_SECTIONS)
  expect(trusted).toBe(true)
  expect(nodes.filter(({ online }) => online).map(({ name }) => name)).toEqual(['alder', 'birch', 'cedar'])
  expect(nodes[2]?.version).toBe('8.4.21')
  expect(guests.filter(({ running }) => running)).toHaveLength(13)
  expect(findGuest(122)).toMatchObject({ name: 'postgres', order: 1, upS: 10, needs: ['local'] })
  expect(storages.map(({ active }) => active)).toEqual(Array(6).fill(true))
})

test('the HA watchdogs of Proxmox VE 8.4 count as active, although it does not report them', () => {
  const ha = buildModel().ha?.value
  expect(ha).toMatchObject({ armed: 'unknown', master: { node: 'alder' } })
  expect(ha?.lrms.map(({ watchdog }) => watchdog)).toEqual(['active', 'active', 'active'])
  expect(findGuest(120)?.ha).toEqual({ state: 'started', requestState: 'started' })
})

test('HA groups apply on Proxmox VE 8.4, which has no rules', async () => {
  const { constraints } = await read(clusterSettingsReading)
  expect(getNodeLimits(constraints.get('vm:126'))).toEqual({ haAllowedNodes: ['cedar'] })
  expect(getNodeLimits(constraints.get('vm:120'))).toEqual({})
})

test('a healthy node of Proxmox VE 8.4 has no stalled container and no missing bond member', async () => {
  expect([...(await read(containerMemoryReading)).values()]).toMatchObject([{ isStalled: false }, { isStalled: false }])
  expect((await read(bondSettingsReading)).members).toEqual(new Map())
})

test('the journal of Proxmox VE 8.4 is read without its cursors', async () => {
  const result = await watch.journal('cedar', { lastEntries: 30 })
  expect(result.ok && result.value.lines).toEqual(Array(30).fill(expect.stringMatching(/^Dec 29 /)))
})
