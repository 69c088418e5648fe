import { describe, expect, test } from 'vitest'
import { REGISTRIES } from '../../app/registry.ts'
import { parseConfiguration } from '../load.ts'
import { unknownHypervisorRisk } from './hosts.ts'

const CYCLED = `
powerDevices: [{ name: strip, driver: kasa, address: 10.0.0.9 }]
hosts: [{ name: pve1, address: 10.0.0.1, power: [{ device: strip, outlet: 0 }] }]
`

function risksIn(guest, text) {
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return unknownHypervisorRisk(loaded.configuration, { guest }).map(({ sentence }) => sentence)
}

describe('carrier-unknown', () => {
  test('a watchdog in a guest on an unknown host is warned that it could cut its own power', () => {
    expect(risksIn('container', CYCLED)).toEqual([expect.stringMatching(/runs in a container.*\(pve1\)/)])
    expect(risksIn('virtual machine', CYCLED)).toHaveLength(1)
  })

  test.each([
    ['on a machine of its own', undefined, CYCLED],
    ['if runsHere is set', 'container', CYCLED.replace('outlet: 0 }]', 'outlet: 0 }], runsHere: true')],
    [
      'if the Proxmox API is configured',
      'container',
      `${CYCLED}proxmox: [{ endpoints: [{ url: 'https://10.0.0.1:8006' }], token: { id: 'a@pve!b', secret: { env: T } } }]`,
    ],
    ['if runsIn is none', 'container', `${CYCLED}runsIn: none`],
    ['if the risk is accepted', 'container', `${CYCLED}recovery: { acceptSelfCut: true }`],
    ['if no host is power-cycled', 'container', 'hosts: [{ name: pve1, address: 10.0.0.1 }]'],
  ])('carrier-unknown is not reported %s', (_case, guest, text) => {
    expect(risksIn(guest, text)).toEqual([])
  })
})
