import { expect, test } from 'vitest'
import { listHungCardRisks } from '../../core/risks/cluster.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { listCardResets } from './reach.ts'

/** Lists the risks of a cluster in which the card of node n1, whose host is called pve1, has hung. */
function listRisks(nodes: object, ssh?: object) {
  const token = { id: 'a@pve!b', secret: { env: 'TOKEN' } }
  const text = JSON.stringify({
    hosts: [1, 2].map((number) => ({ name: `pve${number}`, address: `10.0.0.${number}` })),
    proxmox: [{ endpoints: [{ url: 'https://10.0.0.1:8006' }], token, ssh }],
    nodes: { networkCards: { reset: true }, ...nodes },
  })
  const { configuration } = loadConfiguration({ file: 'c.yaml', text, env: {} })
  const { cluster } = configuration.proxmox[0]
  const state = { feeds: { feeds: { peers: { [cluster]: { nodeNames: { pve1: 'n1' } } } } } }
  const reboots = { n1: { verdict: { cause: 'cannot-tell', before: 'network-card-hang' } } }
  const context = { model: { cluster, nodes: [{ name: 'n1' }] }, evidence: { reboots } }
  return listHungCardRisks(state, context, listCardResets(configuration)).map(({ sentence }) => sentence)
}

test('a hung card is a risk unless its own node is set up to reset it', () => {
  expect(listRisks({ hosts: ['pve1'] })).toEqual([])
  expect(listRisks({ hosts: ['pve2'] })).toEqual([expect.stringContaining('cut off until it is restarted')])
})

test('a hung card stays a risk while only the installer has reached its node', () => {
  const recorded = { hosts: ['pve1'], actInDryRun: ['pve1'] }
  expect(listRisks(recorded)).toEqual([expect.stringContaining('cannot check that the node would reset it')])
  expect(listRisks(recorded, { keyFile: '/dev/null' })).toEqual([])
})
