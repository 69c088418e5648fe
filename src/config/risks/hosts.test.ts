import { describe, expect, test } from 'vitest'
import { REGISTRIES } from '../../app/registry.ts'
import { loadConfiguration } from '../load.ts'
import { carrierUnknown } from './hosts.ts'

const CYCLED = `
powerDevices: [{ name: strip, driver: kasa, address: 10.0.0.9 }]
hosts: [{ name: pve1, address: 10.0.0.1, power: [{ device: strip, outlet: 0 }] }]
`

function risksIn(guest, text) {
  const loaded = loadConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return carrierUnknown(loaded.configuration, { guest }).map(({ sentence }) => sentence)
}

describe('a watchdog in a guest that does not know which host carries it', () => {
  test('is warned of cutting its own power', () => {
    expect(risksIn('container', CYCLED)).toEqual([expect.stringMatching(/runs in a container.*\(pve1\)/)])
    expect(risksIn('virtual machine', CYCLED)).toHaveLength(1)
  })

  test.each([
    ['on a machine of its own', undefined, CYCLED],
    ['that is named', 'container', CYCLED.replace('outlet: 0 }]', 'outlet: 0 }], runsHere: true')],
    [
      'where the cluster knows',
      'container',
      `${CYCLED}proxmox: [{ endpoints: [{ url: 'https://10.0.0.1:8006' }], token: { id: 'a@pve!b', secret: { env: T } } }]`,
    ],
    ['where nothing is cycled', 'container', 'hosts: [{ name: pve1, address: 10.0.0.1 }]'],
  ])('and not %s', (_case, guest, text) => {
    expect(risksIn(guest, text)).toEqual([])
  })
})
