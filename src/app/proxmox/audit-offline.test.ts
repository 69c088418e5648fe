import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { selfSigned } from '../../../test/sockets/certificate.ts'
import { pveNodeScript } from '../../../test/support/clients/proxmox/pve-node.ts'
import { PveServer } from '../../../test/support/clients/proxmox/pve-server.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { auditOffline } from './audit-offline.ts'

const key = selfSigned('pve')
const open: PveServer[] = []
let folder: string | undefined
afterEach(async () => {
  for (const each of open.splice(0)) await each.close()
  if (folder !== undefined) rmSync(folder, { recursive: true, force: true })
})

const MUX = "Nov 20 18:58:28 pve1 watchdog-mux[134]: Watchdog driver 'Software Watchdog', version 0"

describe('an audit without a running watchdog', () => {
  it('an offline audit queries the configured clusters, changes nothing, and closes its connections', async () => {
    folder = mkdtempSync(join(tmpdir(), 'audit-'))
    writeFileSync(join(folder, 'secret'), '11111111-2222-3333-4444-555555555555')
    for (const node of ['pve1', 'pve2', 'pve3']) {
      const script = pveNodeScript(node, ({ path }) =>
        path.endsWith('/journal') ? { data: ['s=1;b=2', MUX.replace('pve1', node), 's=1;b=2'] } : undefined,
      )
      open.push(await new PveServer(key, script).start())
    }
    const text = `stateDirectory: ${folder}
hosts:
  - { name: pve1, address: 127.0.0.1 }
powerDevices: []
proxmox:
  - endpoints: [${open.map(({ url }) => `{ url: '${url}' }`).join(', ')}]
    token: { id: 'watchdog@pve!eyes', secret: { file: ${join(folder, 'secret')} } }
    tls: { verify: false }
`
    const loaded = loadConfiguration({ file: join(folder, 'w.yaml'), text, env: {} })
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
    const findings = await auditOffline(loaded.configuration)
    const codes = findings.map(({ code, node }) => (node === undefined ? code : `${code} ${node}`))
    expect(codes).toEqual(
      expect.arrayContaining([
        'no-channel',
        'nobody-outside',
        'certificate-unchecked',
        'token-too-strong',
        'self-fence-active pve2',
        'softdog',
      ]),
    )
    // Only a running watchdog knows about drills.
    expect(codes).not.toContain('no-drill')
    expect(open.flatMap(({ receivedRequests }) => receivedRequests.filter(({ method }) => method !== 'GET'))).toEqual(
      [],
    )
    expect(open.flatMap(({ violations }) => violations)).toEqual([])
  })
})

it.each([
  ['', ['Anyone who can reach port 8000 can read the metrics without a login.']],
  ['read: everybody', [expect.stringContaining('the web page, the API')]],
  ['read: login', []],
  ['listen: 127.0.0.1', []],
  ['listen: 127.0.0.1, url: "https://w.example.org"', [expect.stringContaining('can reach https://w.example.org can')]],
])('with http: { %s } the audit says what is open to the network', async (http, sentences) => {
  const loaded = loadConfiguration({ file: 'w.yaml', text: `http: { ${http} }`, env: {} })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const findings = await auditOffline(loaded.configuration)
  expect(findings.filter(({ code }) => code === 'api-open').map(({ sentence }) => sentence)).toEqual(sentences)
})
