import { describe, expect, it } from 'vitest'
import { parseConfiguration } from '../config/load.ts'
import { createComponents, withGatewayReference } from './assemble.ts'
import { REGISTRIES } from './registry.ts'
import { PacedClock } from './system-clock.ts'

const GATEWAY = '192.168.1.1'
const hosts = (...addresses: string[]) => {
  const rows = addresses.map((address, i) => `{ name: pve${i}, address: ${address}, probes: [icmp] }`)
  return `hosts: [${rows.join(', ')}]\n`
}

describe('the default gateway', () => {
  const asked = (text: string, gateway?: string) => {
    const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
    return withGatewayReference(loaded.configuration, gateway).references.map(
      ({ name, address }) => `${name} ${address}`,
    )
  }

  it.each([
    ['one host', hosts('192.168.1.5')],
    ['several hosts', hosts('192.168.1.5', '192.168.1.6')],
  ])('without a reference, the default gateway is probed for %s', (_, text) => {
    expect(asked(text, GATEWAY)).toEqual([`default gateway ${GATEWAY}`])
  })

  it.each([
    [
      'beside a reference',
      `${hosts('192.168.1.5')}references: [{ name: dns, address: 192.168.1.2, probes: [icmp] }]\n`,
      ['dns 192.168.1.2'],
    ],
    ['where it is a host itself', hosts('192.168.1.5', GATEWAY), []],
    ['where no host is asked by ICMP', hosts('192.168.1.5').replace('[icmp]', '[{ tcp: { port: 22 } }]'), []],
    ['where all hosts are on this machine', hosts('127.0.0.2', '127.0.0.3'), []],
  ])('the default gateway is not probed %s', (_, text, expected) => {
    expect(asked(text, GATEWAY)).toEqual(expected)
  })
})

it.each([
  ['400ms', 1, 10_600],
  ['400ms', 2, 21_200],
  ['400ms', 30, 60_000],
  ['20s', 1, 187_000],
  ['20s', 30, 187_000],
])('the slowest command of a strip with a timeout of %s takes, at pace %d, %d ms', async (timeout, pace, ms) => {
  const text = `powerDevices: [{ name: strip, driver: kasa, address: 127.0.0.9, timeout: ${timeout} }]
hosts: [{ name: pve1, address: 127.0.0.2, probes: [{ tcp: { port: 22 } }], power: [{ device: strip, outlet: 0 }] }]`
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const { policy } = await createComponents(loaded.configuration, new PacedClock(pace))
  expect(policy.devices).toMatchObject([{ slowestCommandMs: ms }])
})
