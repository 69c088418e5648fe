import { describe, expect, it } from 'vitest'
import { TEST_REGISTRIES } from '../../test/support/config/registries.ts'
import { toAlertPolicy } from './alerting.ts'
import { parseConfiguration } from './load.ts'
import { toPolicy } from './policy.ts'
import { collectSecrets } from './secret.ts'

const TEXT = `powerDevices:
  - name: strip
    driver: kasa
    address: 10.0.0.5
    username: u
    password: { env: KASA_PASSWORD }
    outlets: [{ outlet: 10, label: NAS, protected: true, maxWatts: 80 }, { outlet: 1, maxWatts: 300 }]
  - { name: bmc, driver: switch, program: /bin/bmc }
references: [{ name: gateway, address: 10.0.0.254 }]
hosts:
  - { name: a, address: 192.168.1.5, power: [{ device: strip, outlet: 2 }, { device: strip, outlet: 1 }], fallback: [{ device: bmc }] }
  - { name: b, address: 10.0.0.2 }
`

function configurationOf(text: string) {
  const loaded = parseConfiguration({ file: 'c.yaml', text, env: {} }, TEST_REGISTRIES)
  if (!loaded.ok) throw new TypeError(JSON.stringify(loaded.problems))
  return loaded.configuration
}

const policyOf = (text: string, own: readonly string[] = []) => toPolicy(configurationOf(text), own)
const hashOf = (text: string) => policyOf(text).hosts[0]?.mappingHash

describe('toPolicy', () => {
  it('the policy has what the core needs and no secret', () => {
    const policy = policyOf(TEXT)
    expect(policy).toMatchObject({ mode: 'dry-run', intervalMs: 30_000, deviceCheckMs: 60_000 })
    expect(policy.references).toEqual([{ name: 'gateway', address: '10.0.0.254', channels: ['icmp'] }])
    expect(policy.devices).toEqual([
      {
        name: 'strip',
        driver: 'kasa',
        slowestCommandMs: 20_000,
        outlets: [
          { outlet: '1', protected: false, maxWatts: 300 },
          { outlet: '2', protected: false, maxWatts: 150 },
          { outlet: '10', label: 'NAS', protected: true, maxWatts: 80 },
        ],
      },
      { name: 'bmc', driver: 'switch', slowestCommandMs: 1500, outlets: [{ outlet: '', protected: false }] },
    ])
    expect(JSON.stringify(policy)).not.toContain('KASA_PASSWORD')
  })

  it('the mapping hash depends only on which switch powers a host', () => {
    const hash = hashOf(TEXT)
    expect(hash).toMatch(/^[0-9a-f]{16}$/)
    const same = [
      TEXT.replace('username: u', 'username: other'),
      TEXT.replace('label: NAS', 'label: disks'),
      TEXT.replace(
        '[{ device: strip, outlet: 2 }, { device: strip, outlet: 1 }]',
        '[{ device: strip, outlet: "1" }, { device: strip, outlet: 2 }]',
      ),
      `mode: act\n${TEXT}`,
    ]
    for (const text of same) expect(hashOf(text)).toBe(hash)
    const others = [
      TEXT.replace('10.0.0.5', '10.0.0.6'),
      TEXT.replace('outlet: 2 }', 'outlet: 3 }'),
      TEXT.replace('/bin/bmc', '/bin/other'),
      TEXT.replaceAll('strip', 'rack'),
      TEXT.replace(', fallback: [{ device: bmc }]', ''),
    ]
    expect(new Set([hash, ...others.map(hashOf)]).size).toBe(others.length + 1)
  })

  it('the host that the watchdog runs on is never power-cycled', () => {
    expect(policyOf(TEXT, ['192.168.1.5']).hosts.map(({ runsHere }) => runsHere)).toEqual([true, false])
    expect(
      policyOf(TEXT.replace('name: b,', 'name: b, runsHere: true,')).hosts.map(({ runsHere }) => runsHere),
    ).toEqual([false, true])
  })
})

it('no policy gets a secret, a login, or the settings of a driver, a probe or a channel', () => {
  const secret = '{ env: PRIVATE }'
  const probes = '[{ tcp: { port: 22, banner: private } }]'
  const text = `powerDevices: [{ name: strip, driver: kasa, address: private.lan, username: private, password: ${secret} }]
references: [{ name: gateway, address: 10.0.0.254, probes: ${probes} }]
hosts: [{ name: a, address: 10.0.0.1, probes: ${probes}, power: [{ device: strip, outlet: 0 }] }]
proxmox: [{ endpoints: [{ url: "https://private.lan" }], token: { id: "private@pve!a", secret: ${secret} }, ssh: { keyFile: /private } }]
ups:
  units: [{ name: rack, server: private.lan, upsName: private, tls: { ca: /private }, login: { username: private, password: ${secret} } }]
  hosts: [{ host: a, units: [rack] }]
channels: [{ name: chat, type: chat, webhook: ${secret} }]
heartbeats: [{ name: outside, type: ping, url: ${secret} }]
hooks: { token: ${secret} }
relay: { token: ${secret}, peer: "http://private.lan" }
deadman: { expect: [{ name: home, token: ${secret} }], probe: [{ name: site, address: 10.0.0.2, probes: ${probes} }] }
`
  const configuration = configurationOf(text)
  const policies = [toPolicy(configuration), toAlertPolicy(configuration.alerting, [])]
  expect(collectSecrets(configuration)).toHaveLength(8)
  expect(collectSecrets(policies)).toEqual([])
  expect(JSON.stringify(policies)).not.toMatch(/private|settings/i)
})
