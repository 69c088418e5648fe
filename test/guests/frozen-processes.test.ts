import { expect, test, vi } from 'vitest'
import { failure } from '../../src/core/result.ts'
import { type GuestSite, openGuestSite, RECOVERY, WEB } from './site.ts'

const DB = 'qemu/101'
const OTHER = { vmid: 101, name: 'db', node: 'pve1' }
const TIMEOUT = failure('timeout', 'There was no reply.')

async function freeze(site: GuestSite, id = WEB): Promise<void> {
  await site.hang(id)
  site.system(id).haltReason = 'blocked'
}

test('a healthy VM is not taken for frozen when a frozen one spoils its row in the list', async () => {
  const site = await openGuestSite({ others: [OTHER], recovery: RECOVERY, web: { tags: ['no-recover'] } })
  await freeze(site)
  const listed = new Set()
  const recorded = new Set()
  await site.pass(6, async () => {
    const rows = await site.vms.samples('pve1')
    listed.add(rows.ok && rows.value.find(({ vmid }) => vmid === OTHER.vmid)?.state)
    recorded.add(site.guestStates().getState(DB).observations.sample?.state ?? 'running')
  })
  expect([listed, recorded]).toEqual([new Set(['running', 'unresponsive']), new Set(['running'])])
  expect(site.messages('guest-hung')).toEqual([expect.stringContaining('The QEMU process of web')])
})

test('a frozen VM is reported even if it cannot be asked alone', async () => {
  const site = await openGuestSite()
  await freeze(site)
  vi.spyOn(site.vms, 'sample').mockResolvedValue(TIMEOUT)
  await site.pass(6)
  expect(site.isHungAlertFiring()).toBe(true)
})
