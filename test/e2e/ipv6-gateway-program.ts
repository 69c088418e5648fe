// ipv6-gateway.test.ts runs this in its own network namespace.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { networkInterfaces } from 'node:os'
import { createComponents } from '../../src/app/assemble.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { readDependencySources } from '../../src/app/dependencies/sources.ts'
import { SystemClock } from '../../src/app/system-clock.ts'

const ROUTER_MAC = 'bc:24:11:00:00:01'

assert.deepEqual(Object.keys(networkInterfaces()), [], 'this program needs a network namespace of its own')
const ip = (command: string) => execFileSync('ip', command.split(' '))
// A link-local address belongs to one interface, so the packets for the router really cross the link.
ip(`link add router address ${ROUTER_MAC} type veth peer name lan`)
for (const link of ['lo', 'router', 'lan']) ip(`link set ${link} up`)
ip('address add fe80::1/64 dev router nodad')
ip('address add fe80::2/64 dev lan nodad')
ip('address add 2001:db8::2/64 dev lan nodad')
ip('route add default via fe80::1 dev lan')

const loaded = loadConfiguration({ text: 'hosts: [{ name: pve1, address: "2001:db8::2" }]', env: {} })
assert(loaded.ok)
const { prober } = await createComponents(loaded.configuration, new SystemClock())

async function probeGateway(round: number) {
  const evidence = await prober.runRound(round, 20_000, new AbortController().signal)
  return evidence.find(({ host }) => host === 'reference:default gateway')?.says
}

assert.equal(await probeGateway(1), 'life')
const { services } = readDependencySources(loaded.configuration)
assert.deepEqual(
  services.filter(({ kind }) => kind === 'gateway' || kind === 'reference'),
  [
    { kind: 'gateway', name: 'fe80::1', addresses: ['fe80::1'], macs: [ROUTER_MAC] },
    { kind: 'reference', name: 'default gateway', addresses: ['fe80::1'], macs: [ROUTER_MAC] },
  ],
)
ip('address delete fe80::1/64 dev router')
assert.equal(await probeGateway(2), 'silence')
console.log('done')
