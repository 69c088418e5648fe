import { expect, test, vi } from 'vitest'
import { auditGuests } from '../../src/engine/guests/facts.ts'
import { openGuestSite, RECOVERY, WATCHDOG } from './site.ts'

const many = (length: number, nodes: readonly string[]) =>
  Array.from({ length }, (_, index) => {
    return {
      vmid: 101 + index,
      name: `vm${index}`,
      node: nodes[(index + 1) % nodes.length]!,
      agent: true,
      watchdog: WATCHDOG,
    }
  })

test('with 500 guests a poll queries 8 agents on each node, and a hung VM does not wait for its turn', async () => {
  const nodes = ['pve1', 'pve2']
  const site = await openGuestSite({ nodes, others: many(499, nodes), recovery: RECOVERY })
  const [samples, ping] = [vi.spyOn(site.parts.vms, 'samples'), vi.spyOn(site.parts.vms, 'ping')]
  await site.pass(1)
  expect([samples.mock.calls.length, new Set(ping.mock.calls.map(([vm]) => vm.vmid)).size]).toEqual([4, 32])
  expect(site.calls(/agent\/(?:ping|file-read|exec)/).length).toBeLessThanOrEqual(32 * 6)
  await site.hang()
  await site.pass(3)
  expect(site.counts().recovery).toBe(1)
  // The final check adds one more ping.
  expect(ping).toHaveBeenCalledTimes(8 * 16 + 1)
})

test('every agent is queried eventually, and healthy guests cause no writes after that', async () => {
  const site = await openGuestSite({ others: many(19, ['pve1']), recovery: RECOVERY })
  await site.pass(1.5)
  expect(new Set(site.calls(/ping$/).map(({ path }) => path)).size).toBe(20)
  const { commits } = site.store
  await site.pass(5)
  expect([site.calls(/ping$/).length, site.store.commits]).toEqual([40, commits])
})

test('with recovery off, healthy VMs cost one request per node and minute, and no probes, writes or metrics', async () => {
  const site = await openGuestSite({ others: many(19, ['pve1']).map((vm) => ({ ...vm, watchdog: undefined })) })
  const probe = vi.spyOn(site.parts, 'probe')
  await site.pass(3)
  const { commits } = site.store
  await site.pass(17)
  expect([site.calls(/qemu$/).length, site.calls(/ping$/).length, site.store.commits]).toEqual([20, 20, commits])
  expect([probe.mock.calls, site.commands.resets()]).toEqual([[], []])
})

test('with recovery off, no VM is queried if the token may not use guest agents', async () => {
  const site = await openGuestSite({ privileges: ['Sys.Audit', 'VM.Audit', 'Datastore.Audit'] })
  await site.pass(2)
  expect(site.calls(/qemu$|ping/)).toEqual([])
})

test('with recovery off, a VM that has neither an agent nor a watchdog device is not queried', async () => {
  const site = await openGuestSite({ web: { agent: false } })
  await site.pass(1)
  expect(site.calls(/qemu$|ping|file-read|permissions/)).toEqual([])
})

test('an audit inspects 20 VMs of a node, and skips those whose watchdog is known to be fed', async () => {
  const site = await openGuestSite({ others: many(21, ['pve1']) })
  site.system('qemu/121').feeder = undefined
  const verdicts = async () =>
    (await auditGuests(site.parts.vms, site.parts.model().guests, site.guestStates().all)).map(({ verdict }) => verdict)
  expect(await verdicts()).toEqual([...Array(20).fill('fed'), 'unknown'])
  await site.pass(1.5)
  expect(await verdicts()).toEqual(['unfed'])
})

test('a guest agent response larger than 64 KiB is dropped', async () => {
  const site = await openGuestSite()
  site.system().os = 'x'.repeat(64 * 1024)
  expect(await site.parts.vms.getOsId(site.guest())).toMatchObject({ ok: false, code: 'too-large' })
})
