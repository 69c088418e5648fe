import { expect, test } from 'vitest'
import { REGISTRIES } from '../../app/registry.ts'
import { parseConfiguration } from '../load.ts'
import { findConfigurationRisks } from './risks.ts'
import { ownShutdownRisk } from './ups.ts'

const DEFAULT_SITE = `
hosts: [{ name: pve1, address: 10.0.0.1 }, { name: pve2, address: 10.0.0.2 }]
proxmox: [{ endpoints: [{ url: 'https://10.0.0.1:8006' }], token: { id: 'a@pve!b', secret: { env: T } } }]
ups:
  units: [{ name: rack, server: 10.0.0.9 }]
  hosts: [{ host: pve1, units: [rack] }, { host: pve2, units: [rack] }]
`
const SITE = `${DEFAULT_SITE}  stayUp: false
`

function warningsFor(text, machine = {}) {
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return ownShutdownRisk(loaded.configuration, machine).map(({ sentence, remedy }) => `${sentence} ${remedy}`)
}

test.each([
  ['in a known guest', `${SITE}runsIn: 105`, {}, /guest 105\. Its node shuts down last.*only with quorum/],
  ['in a container', SITE, { guest: 'container' }, /runs in a container\. If that is on a node/],
  ['on a node', SITE, { ownAddresses: ['10.0.0.2'] }, /runs on pve2\. That host shuts down last.*Set the firmware to/],
])('a watchdog %s is warned that the plan cannot start it again', (_place, text, machine, warning) => {
  expect(warningsFor(text, machine)).toEqual([expect.stringMatching(warning)])
})

test('a watchdog that outlasts the plan is not warned', () => {
  expect(warningsFor(SITE)).toEqual([])
  expect(warningsFor(`${DEFAULT_SITE}runsIn: 105`)).toEqual([])
  expect(warningsFor(`${SITE}runsIn: none`, { guest: 'container' })).toEqual([])
  expect(warningsFor(`${SITE.replace(/ups:.*/s, '')}runsIn: 105`)).toEqual([])
})

test.each([
  ['', [['nas']]],
  [', forcedCommand: false', []],
  [', forcedCommand: true', []],
])('a NAS whose `ssh` ends in %j leaves the shutdown commands of %j unchecked', (setting, subjects) => {
  const text = `
hosts: [{ name: nas, address: 10.0.0.1 }]
ups:
  units: [{ name: rack, server: 10.0.0.9 }]
  hosts: [{ host: nas, units: [rack], ssh: { keyFile: /key${setting} } }]
`
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const risks = findConfigurationRisks(loaded.configuration).filter(({ code }) => code === 'shutdown-unchecked')
  expect(risks.map((risk) => risk.subjects)).toEqual(subjects)
})
