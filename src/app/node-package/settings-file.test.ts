import { expect, test } from 'vitest'
import { toPolicy } from '../../config/policy.ts'
import { formatProblems } from '../../config/problem.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { renderSettingsFile } from './settings-file.ts'

const SITE = `hosts:
  - { name: pve1, address: 10.0.0.1 }
  - { name: pve2, address: 10.0.0.2 }
  - { name: nas, address: 10.0.0.9, cluster: storage }
proxmox: [{ endpoints: [{ url: "https://10.0.0.1:8006" }], token: { id: a@pve!b, secret: { env: TOKEN } } }]
`

function load(text: string, site = SITE) {
  const loaded = loadConfiguration({ file: 'c.yaml', text: site + text, env: {} })
  if (!loaded.ok) throw new Error(formatProblems(loaded.problems))
  return loaded.configuration
}

function settings(text: string, node = 'pve1') {
  const configuration = load(text)
  return configuration.nodes && renderSettingsFile(configuration, configuration.nodes, node, '10.0.0.50')
}

test('NFS and iSCSI servers become ports, on every node but the excepted one', () => {
  const text = 'nodes: { bootGate: { nfs: [nas], iscsi: ["fd00::9"], ports: ["nas:445"], except: [pve2] } }'
  expect(settings(text)).toContain(
    "GATE_PORTS='nas:2049 [fd00::9]:3260 nas:445'\nGATE_INTERVAL='2'\nGATE_TIMEOUT='300'\n",
  )
  expect(settings(text, 'pve2')).not.toContain('GATE')
})

test('a watchdog in dry-run lets the nodes only log their rescues', () => {
  expect(settings('mode: dry-run\nnodes: {}')).toContain("NETWORK_RESCUE='dry-run'")
  expect(settings('mode: act\nnodes: {}')).toContain("NETWORK_RESCUE='yes'")
})

test('network cards are left alone unless the configuration opts in, and are not reset in dry-run', () => {
  expect(settings('mode: act\nnodes: {}')).not.toMatch(/CARD|OFFLOADS/)
  const nodes = 'nodes: { networkCards: { reset: true, peers: [10.0.0.9], offloadsOff: [e1000e, eno2] } }'
  expect(settings(`mode: act\n${nodes}`)).toContain(
    "CARD_RESET='yes'\nCARD_RESET_LIMIT='3'\nCARD_PEERS='10.0.0.9 10.0.0.50'\nOFFLOADS_OFF='e1000e eno2'\n",
  )
  expect(settings(`mode: dry-run\n${nodes}`)).toContain("CARD_RESET='dry-run'")
})

test.each([
  ['nodes: { witnesses: true }', '10.0.0.50', 6666],
  ['nodes: { witnesses: true }\nnetconsole: { listen: 10.0.0.51, port: 514 }', '10.0.0.51', 514],
  ['nodes: { witnesses: true, watchdogAddress: 10.0.0.52 }', '10.0.0.52', 6666],
])('with %j the nodes send netconsole to where the watchdog listens', (text, address, port) => {
  expect(settings(text)).toContain(`WITNESSES='yes'\nNETCONSOLE_ADDRESS='${address}'\nNETCONSOLE_PORT='${port}'\n`)
  expect(load(text).netconsole?.port).toBe(port)
})

test.each([
  ['', [undefined, undefined, undefined]],
  ['nodes: {}', [180_000, 180_000, undefined]],
  ['nodes: { hosts: [pve2], networkRescue: { wait: 1m } }', [undefined, 60_000, undefined]],
  ['nodes: { networkRescue: { enabled: false } }', [undefined, undefined, undefined]],
  ['nodes: { networkRescue: { enabled: false }, networkCards: { reset: true } }', [180_000, 180_000, undefined]],
])('with %j a power cycle waits only where there is a rescue', (text, waits) => {
  expect(toPolicy(load(text)).hosts.map(({ rescueWaitMs }) => rescueWaitMs)).toEqual(waits)
})

test.each([
  ['hosts: [pve7]', 'no host named pve7'],
  ['actInDryRun: [pve7]', 'no host named pve7'],
  ['bootGate: { except: [pve7] }', 'no host named pve7'],
  ['bootGate: { urls: ["https://nas/a b"] }', 'without spaces'],
  ['bootGate: { truenas: ["https://nas/ui/"] }', 'without a path'],
  ['bootGate: { ports: ["nas:70000"] }', 'such as nas:445'],
  ['bootGate: { timeout: 2h }', 'at most 1h'],
  ['networkCards: { peers: [nas] }', 'an IP address'],
  ['networkCards: { offloadsOff: ["eno1; reboot"] }', 'a port or driver name'],
  ['watchdogAddress: pi.lan', 'an IP address'],
])('nodes: { %s } is refused', (text, words) => {
  expect(() => load(`nodes: { ${text} }`)).toThrow(words)
})

test('a URL with a login is refused without repeating the password', () => {
  expect(() => load('nodes: { bootGate: { urls: ["https://me:hunter2@nas/"] } }')).toThrow(
    /^(?!.*hunter2).*credentials/s,
  )
})

test('`nodes` without any node is refused', () => {
  expect(() => load('nodes: {}', 'hosts: [{ name: pve1, address: 10.0.0.1 }]\n')).toThrow(
    'list the nodes in `nodes.hosts`',
  )
})

test('a boot gate takes 32 targets of a kind, and no more', () => {
  const gate = (length: number) => `nodes: { bootGate: { nfs: [${Array.from({ length }, (_, n) => `nas${n}`)}] } }`
  expect(load(gate(32)).nodes?.bootGate.nfs).toHaveLength(32)
  expect(() => load(gate(33))).toThrow('32')
})

test('the nodes retry failed services only with consent, and not in dry-run', () => {
  const consent = 'nodes: {}\nrecovery: { startFailedServices: true }'
  expect(settings('mode: act\nnodes: {}')).not.toContain('SERVICE_RETRY')
  expect(settings(`mode: act\n${consent}`)).toContain("SERVICE_RETRY='yes'")
  expect(settings(`mode: dry-run\n${consent}`)).toContain("SERVICE_RETRY='dry-run'")
})

test('a node reboots after a panic only with consent, and not in dry-run', () => {
  expect(settings('mode: act\nnodes: {}')).not.toContain('PANIC_REBOOT')
  expect(settings('mode: act\nnodes: { rebootOnPanic: true }')).toContain("PANIC_REBOOT='yes'")
  expect(settings('mode: dry-run\nnodes: { rebootOnPanic: true }')).toContain("PANIC_REBOOT='dry-run'")
})

test('`nodes.retryServices` overrides `recovery.startFailedServices`', () => {
  const both = (retry: boolean) => `nodes: { retryServices: ${retry} }\nrecovery: { startFailedServices: ${!retry} }`
  expect(settings(`mode: act\n${both(true)}`)).toContain("SERVICE_RETRY='yes'")
  expect(settings(`mode: act\n${both(false)}`)).not.toContain('SERVICE_RETRY')
})

test('in dry-run, only the nodes under `actInDryRun` make their repairs', () => {
  const text =
    'mode: dry-run\nnodes: { actInDryRun: [pve1], rebootOnPanic: true, retryServices: true, networkCards: { reset: true } }'
  const listWith = (value: string, node: string) => settings(text, node)?.match(new RegExp(`\\w+(?=='${value}')`, 'g'))
  const repairs = ['NETWORK_RESCUE', 'CARD_RESET', 'SERVICE_RETRY', 'PANIC_REBOOT']
  expect([listWith('yes', 'pve1'), listWith('dry-run', 'pve2')]).toEqual([repairs, repairs])
})
