import { expect, test } from 'vitest'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { runReadingWithResponses } from '../../../test/support/core/checks/scenario.ts'
import { readingKey } from '../../core/checks/frame/reading.ts'
import { bondSettingsReading } from '../../core/checks/nodes/bonds.ts'
import { listReservedAddresses } from './application-inputs.ts'

test('the addresses of a node on a storage network are never probed for a guest', () => {
  const card = { iface: 'eno2', type: 'eth', address: '10.9.0.1', address6: 'fd09:0::1' }
  const last = runReadingWithResponses(bondSettingsReading, { '/nodes/pve1/network': [card] })
  const readings = new Map([[readingKey(bondSettingsReading, 'pve1'), { last }]])
  const models = [{ cluster: 'home', nodes: [{ name: 'pve1' }] }]
  const reserved = listReservedAddresses(
    { hosts: [], proxmox: [] },
    healthySiteState(),
    models,
    () => 'pve1',
    () => ({ readings }),
  )
  expect([...reserved]).toEqual(expect.arrayContaining(['10.9.0.1', 'fd09::1']))
})
