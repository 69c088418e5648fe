import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { AdminSession } from '../../src/app/setup/cluster-discovery.ts'
import { LAB_CERTIFICATE } from '../../src/lab/servers/certificate.ts'
import { LAB_PBS_TOKEN, LAB_ROOT, withBackupServer } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'
import { CANCEL, ENTER, type Exchange, SetupSite } from './site.ts'

const WRITE: Exchange = ['Save these changes', ENTER]
const AS_ROOT: Exchange[] = [
  ['needs a read-only token', 'login'],
  ['Administrator', ENTER],
  ['Password for root@pam', LAB_ROOT.password],
]
const FINGERPRINT = new X509Certificate(LAB_CERTIFICATE).fingerprint256
const TOKEN = 'watchdog@pbs!watchdog'

async function open() {
  const site = await SetupSite.open({ spec: withBackupServer(homeLabWithUps()), backupServerPort: 8007 })
  const server = site.lab.backupServer()!
  const address: Exchange = ['Address of the Backup Server', `${site.network}.11`]
  return { site, server, address, connect: () => site.setup('proxmox', site.asRoot()) }
}

test('setup pbs is suggested, trusts the certificate that the cluster knows, and creates a read-only token', async () => {
  const { site, server, address, connect } = await open()
  server.access.users.delete('watchdog@pbs')
  expect((await connect()).output).toContain('setup pbs')
  const { exit, output } = await site.setup('pbs', {}, [address, ...AS_ROOT, WRITE])
  expect([exit, output]).toEqual(['ok', expect.stringContaining('can read the datastores and jobs of pbs')])
  expect(site.written().pbs).toMatchObject([
    { url: server.url, token: { id: TOKEN }, tls: { fingerprint: FINGERPRINT } },
  ])
  expect([...server.access.acl]).toEqual(
    ['watchdog@pbs', TOKEN].flatMap((id) => [`${id} /datastore DatastoreAudit`, `${id} /remote RemoteAudit`]),
  )
  expect(output + site.text()).not.toContain(server.access.tokens.get(TOKEN))
  expect(Object.keys(site.files())).not.toContain('unfinished-setup-pbs.json')

  const files = site.files()
  expect((await site.setup('pbs', { yes: true })).exit).toBe('ok')
  expect((await connect()).output).not.toContain('setup pbs')
  expect([site.files(), server.access.tokens.size]).toEqual([files, 2])
})

test('the first setup offers the Backup Server, and does not send it a password that was meant for Proxmox VE', async () => {
  const { site, address } = await open()
  const options = { ...site.asRoot(), admin: 'root@pam', skip: 'notifications,page' }
  const { exit } = await site.setup(undefined, options, [
    ['What else', ['pbs']],
    address,
    ['needs a read-only token', 'login'],
    ['Administrator', 'admin@pbs'],
    ['Password for admin@pbs', 'wrong'],
    ['needs a read-only token', 'login'],
    ['Administrator', 'admin@pbs'],
    ['Password for admin@pbs', LAB_ROOT.password],
    ['Second factor', '123456'],
  ])
  expect([exit, site.written().pbs.length]).toEqual(['ok', 1])
})

test('a token of the same name is left alone, and a cancelled run continues with its own token', async () => {
  const { site, server, address, connect } = await open()
  await connect()
  server.access.tokens.set(TOKEN, 'of somebody else')
  const cancelled = await site.setup('pbs', {}, [address, ...AS_ROOT, ['Save these changes', CANCEL]])
  expect([cancelled.output, site.written().pbs]).toEqual([
    expect.stringContaining(`${TOKEN}-2 will be reused`),
    undefined,
  ])
  await site.setup('pbs', {}, [address, WRITE])
  expect([site.written().pbs[0].token.id, server.access.tokens.get(TOKEN)]).toEqual([`${TOKEN}-2`, 'of somebody else'])
})

test('the printed commands make a token that works, and a wrong secret is asked for again', async () => {
  const { site, server, address, connect } = await open()
  await connect()
  const unattended = await site.setup('pbs', { address: server.url })
  expect(unattended).toMatchObject({ exit: 'usage', output: expect.stringContaining('--token-file') })
  const [, user, name] = /user generate-token (\S+) (\S+)/.exec(unattended.output)!
  server.access.tokens.set(`${user}!${name}`, LAB_PBS_TOKEN.secret)
  for (const [, path, role, id] of unattended.output.matchAll(/acl update (\S+) (\S+) --auth-id '(\S+)'/g))
    server.access.acl.add(`${id} ${path} ${role}`)
  const paste = (secret: string): Exchange[] => [
    ['needs a read-only token', 'paste'],
    ['Token secret', `  "value": "${secret}"`],
    ['Token ID', ENTER],
  ]
  const wrong = LAB_PBS_TOKEN.secret.replace('1', '2')
  const { output } = await site.setup('pbs', {}, [address, ...paste(wrong), ...paste(LAB_PBS_TOKEN.secret), WRITE])
  expect(output).toMatch(/rejected the token.*can read the datastores/s)
})

test('a configured server gets its new certificate and its missing roles, and keeps its other keys', async () => {
  const { site, server } = await open()
  server.access.tokens.set(TOKEN, LAB_PBS_TOKEN.secret)
  const old = FINGERPRINT.replace(/^../, '00')
  const text = `hosts: [{ name: a, address: 127.0.0.2 }]
pbs:
  - name: vault
    url: https://${site.network}.11
    token: { id: "${TOKEN}", secret: { file: ${site.secret(LAB_PBS_TOKEN.secret)} } }
    tls:
      fingerprint: "${old}" # renewed in May
    mayBeOff: true
`
  writeFileSync(site.file, text)
  const options = { passwordFile: site.secret(LAB_ROOT.password), yes: true }
  expect((await site.setup('pbs', options)).output).toContain(`pass it with --fingerprint ${FINGERPRINT}`)
  expect(server.access.acl.size).toBe(0)
  expect((await site.setup('pbs', { ...options, fingerprint: FINGERPRINT })).output).toContain(
    'can read the datastores',
  )
  expect([site.text(), server.access.tokens.size]).toEqual([text.replace(`"${old}"`, FINGERPRINT), 2])
})

test('a Proxmox VE node is not taken for a Backup Server', async () => {
  const { site, connect } = await open()
  await connect()
  const { exit, output } = await site.setup('pbs', { ...site.asRoot(), address: `${site.address()}:8006` })
  expect([exit, output]).toEqual(['unavailable', expect.stringContaining('is not a Backup Server')])
})

test('the emulated server rejects the parameters of Proxmox VE, and says why', async () => {
  const { server } = await open()
  const logIn = async (product: 'PVE' | 'PBS') => {
    const admin = new AdminSession(server.url, { fingerprint: FINGERPRINT }, LAB_ROOT.name, product)
    return { admin, result: await admin.logIn(LAB_ROOT.password) }
  }
  expect((await logIn('PVE')).result).toMatchObject({ code: 'rejected' })
  const { admin } = await logIn('PBS')
  for (const [reason, request] of [
    ["'full': schema does not", { method: 'GET', path: '/access/users', params: { full: true } }],
    ["'privsep': schema does not", { method: 'POST', path: '/access/users/a@pbs/token/b', params: { privsep: true } }],
    ['already exists', { method: 'POST', path: '/access/users', params: { userid: 'watchdog@pbs' } }],
    [
      'no such API token',
      { method: 'PUT', path: '/access/acl', params: { path: '/', role: 'Audit', 'auth-id': TOKEN } },
    ],
    ["'role': parameter is missing", { method: 'PUT', path: '/access/acl', params: { path: '/', roles: 'Audit' } }],
  ] as const)
    expect(await admin.call(request)).toMatchObject({ sentence: expect.stringContaining(reason) })
})

test('a Backup Server is marked as often off, and as always on again, without editing the file', async () => {
  const { site, address, connect } = await open()
  await connect()
  await site.setup('pbs', {}, [address, ...AS_ROOT, WRITE])
  await site.setup('proxmox', { mayBeOff: 'pbs', yes: true })
  expect(site.written().pbs[0].mayBeOff).toBe(true)
  await site.setup('proxmox', { alwaysOn: 'pbs', yes: true })
  expect(site.written().pbs[0].mayBeOff).toBe(false)
})
