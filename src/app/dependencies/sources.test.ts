import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { beforeEach, expect, test, vi } from 'vitest'
import { parseConfiguration } from '../../config/load.ts'
import { withGatewayReference } from '../assemble.ts'
import { REGISTRIES } from '../registry.ts'
import { readDependencySources } from './sources.ts'

const ANY = '0'.repeat(32)
const ROUTES: Readonly<Record<string, string>> = {
  '/proc/net/route': 'Iface\tDestination\tGateway\n',
  '/proc/net/ipv6_route': `${ANY} 00 ${ANY} 00 20010db8000000000000000000000001 00000400 00000001 00000000 00000003 eth0`,
}

beforeEach(() => {
  const { readFileSync } = fs
  const read = (file: string, options: never) => ROUTES[file] ?? readFileSync(file, options)
  const spy = vi.spyOn(fs, 'readFileSync').mockImplementation(read as never)
  syncBuiltinESMExports()
  return () => {
    spy.mockRestore()
    syncBuiltinESMExports()
  }
})

test.each([
  ['2001:db8::7', ['gateway 2001:db8::1', 'reference 2001:db8::1']],
  ['192.0.2.7', []],
])('without an IPv4 route, a site with the host %s has the gateways %j', (address, expected) => {
  const text = `hosts: [{ name: pve1, address: "${address}" }]`
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const { services } = readDependencySources(loaded.configuration)
  const gateways = services.filter(({ kind }) => kind === 'gateway' || kind === 'reference')
  expect(gateways.map(({ kind, addresses }) => `${kind} ${addresses}`)).toEqual(expected)
})

test.each([
  ['2001:db8::8', ['2001:db8::1']],
  ['192.0.2.8', []],
  ['pve2.example.org', []],
])('without an IPv4 route, a site with an IPv6 host and the host %s probes the references %j', (second, expected) => {
  const text = `hosts: [{ name: pve1, address: "2001:db8::7" }, { name: pve2, address: "${second}" }]`
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  expect(withGatewayReference(loaded.configuration).references.map(({ address }) => address)).toEqual(expected)
})
