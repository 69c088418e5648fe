import { appendFileSync, statSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { LAB_ADMINISTRATOR, LAB_CERTIFICATE, LAB_ROOT } from '../../src/lab/servers/index.ts'
import { homeLab } from '../../src/lab/world/index.ts'
import { CANCEL, ENTER, type Exchange, SetupSite } from './site.ts'

const AS_ROOT: Exchange[] = [['Password for root@pam', LAB_ROOT.password]]
const WRITE: Exchange = ['Save these changes', ENTER]
const AS_BEFORE: Exchange = ['Which of these apply', ENTER]
const NO_REPAIRS: Exchange = ['What should the watchdog do', []]
const tokensOf = (site: SetupSite) => site.access.users.get('watchdog@pve')?.tokens ?? new Map()
const names = (entries: { name: string }[]) => entries.map(({ name }) => name)

describe('connecting a cluster', () => {
  test('one address and a login give a token, every node, and trust in the cluster’s CA', async () => {
    const site = await SetupSite.open()
    const { exit, output } = await site.setup('proxmox', {}, [
      ...site.trusting(),
      ...AS_ROOT,
      NO_REPAIRS,
      AS_BEFORE,
      WRITE,
    ])
    expect(exit).toBe('ok')
    const { mode, proxmox, hosts } = site.written()
    expect(mode).toBe('dry-run')
    expect(proxmox).toMatchObject([{ cluster: 'lab', token: { id: 'watchdog@pve!watchdog' } }])
    expect(hosts).toMatchObject(['pve1', 'pve2', 'pve3', 'pve4'].map((name) => ({ name, cluster: 'lab' })))
    expect(site.files()['lab-ca.pem']).toBe(LAB_CERTIFICATE)
    const checked = await site.check()
    expect(checked).toMatchObject({ ok: true, endpoints: Array(4).fill({ ok: true, trust: 'ca' }) })
    expect(checked.features.find(({ feature }) => feature === 'power')?.missing).not.toEqual([])
    expect(statSync(proxmox[0].token.secret.file).mode & 0o777).toBe(0o600)
    expect(Object.keys(site.files()).sort()).toEqual(['config.yaml', 'lab-ca.pem', 'lab-token'])
    expect(output + Object.values(site.files()).join()).not.toContain(LAB_ROOT.password)
    expect(output + site.text()).not.toContain(tokensOf(site).get('watchdog').secret)
  })

  test('a wrong password and a wrong second factor are explained and asked for again', async () => {
    const site = await SetupSite.open()
    const login = (password: string): Exchange[] => [
      ['needs an API token', 'other'],
      ['Administrator', LAB_ADMINISTRATOR.name],
      ['Password for admin@pve', password],
    ]
    const { exit, output } = await site.setup('proxmox', {}, [
      ...site.trusting(),
      ['Password for root@pam', 'wrong'],
      ['Password for root@pam', ENTER],
      ...login('wrong'),
      ...login(LAB_ADMINISTRATOR.password),
      ['authenticator app or a recovery key', '000000'],
      ...login(LAB_ADMINISTRATOR.password),
      ['Second factor', '123 456'],
      NO_REPAIRS,
      AS_BEFORE,
      WRITE,
    ])
    expect(exit).toBe('ok')
    expect(output).toMatch(/rejected the login for admin@pve\. Check the password.*rejected the second factor/s)
  })

  test('a script logs in with a recovery key, and is told the flag if it has none', async () => {
    const site = await SetupSite.open()
    const options = { ...site.asRoot(), admin: LAB_ADMINISTRATOR.name }
    expect(await site.setup('proxmox', options)).toMatchObject({
      exit: 'usage',
      output: expect.stringContaining('--otp-file'),
    })
    const otpFile = site.secret(LAB_ADMINISTRATOR.recoveryKey)
    expect((await site.setup('proxmox', { ...options, otpFile })).exit).toBe('ok')
  })

  test('no request reaches a node whose certificate is unconfirmed, refused or not the expected one', async () => {
    const site = await SetupSite.open()
    const unconfirmed = await site.setup('proxmox', { ...site.asRoot(), fingerprint: undefined })
    expect(unconfirmed).toMatchObject({
      exit: 'usage',
      output: expect.stringContaining(`--fingerprint ${site.fingerprint()}`),
    })
    const other = await site.setup('proxmox', { ...site.asRoot(), fingerprint: site.fingerprint('pve2') }, [])
    expect(other).toMatchObject({ exit: 'noPermission', output: expect.stringContaining('does not match') })
    const refused = await site.setup('proxmox', { ...site.asRoot(), fingerprint: undefined }, [
      ['your node’s certificate', ENTER],
      ['Address of one Proxmox node', CANCEL],
    ])
    expect(refused.exit).toBe('interrupted')
    expect(site.lab.proxmox().calls()).toEqual([])
    expect(site.files()).toEqual({})
  })

  test('an address where nothing listens is asked for again, and a node that is down is still added', async () => {
    const site = await SetupSite.open()
    await site.lab.applyAction({ kind: 'wedge', host: 'pve3' })
    const { exit, output } = await site.setup('proxmox', {}, [
      ['Address of one Proxmox node', `${site.network}.99`],
      ['Address of one Proxmox node', `https://${site.address()}:8006/#v1:0:18`],
      ['your node’s certificate', true],
      ...AS_ROOT,
      NO_REPAIRS,
      AS_BEFORE,
      WRITE,
    ])
    expect(exit).toBe('ok')
    expect(output).toContain('.99:8006 refused the connection. Check the address')
    expect(output).toMatch(/pve3: .* The node will be monitored anyway/)
    expect(site.written().proxmox[0].endpoints[2]).toEqual({
      node: 'pve3',
      url: `https://${site.address('pve3')}:8006`,
    })
  })

  test('a lone node of Proxmox VE 8 without a power device needs nothing else', async () => {
    const hosts = homeLab().hosts.slice(0, 1)
    const clusters = [{ name: 'main', standalone: true, version: '8.4' as const }]
    const site = await SetupSite.open({ spec: { ...homeLab(), hosts, clusters } })
    const { exit, output } = await site.setup(undefined, {}, [
      ...site.trusting(),
      ...AS_ROOT,
      ['What should the watchdog do', ENTER],
      ['Discord webhook', ENTER],
      ['Another channel', ENTER],
      ['Heartbeat ping URL', ENTER],
      ['Choose a password', ENTER],
      WRITE,
    ])
    expect(exit).toBe('ok')
    expect(output).toMatch(/pve1 can reset itself.*only way to hear of an outage in progress/s)
    expect(output).not.toContain('smart strip')
    expect(site.written()).toMatchObject({ proxmox: [{ cluster: 'pve1' }], hosts: [{ name: 'pve1', cluster: 'pve1' }] })
    expect((await site.check()).ok).toBe(true)
  })

  test('only the optional steps that are selected, or that an option calls for, are run', async () => {
    const site = await SetupSite.open()
    const { address, port } = site.lab.state().upsd!
    const options = {
      ...site.asRoot(),
      skip: 'notifications,page',
      ups: `${address}:${port}`,
      upsWake: 'pve1=bc:24:11:00:00:01',
    }
    const { exit } = await site.setup(undefined, options, [
      ['What else', ['power']],
      ['search the network', ENTER],
      ['Address of the device', ENTER],
      ['User name for upsd', ENTER],
      ['Use this power failure plan', ENTER],
    ])
    expect(exit).toBe('ok')
    const { hosts, primary } = site.written().ups
    expect([hosts.length, hosts[0].mac, primary]).toEqual([4, 'bc:24:11:00:00:01', ['pve1']])
  })

  test('a spare and the start of missed guests are chosen in one question, or by flags', async () => {
    const site = await SetupSite.open()
    const spares = () => names(site.written().hosts.filter(({ mayBeOff }: { mayBeOff?: boolean }) => mayBeOff))
    const chosen: Exchange = ['Which of these apply', ['guests.startMissed', 'pve4']]
    const { output } = await site.setup('proxmox', {}, [...site.trusting(), ...AS_ROOT, NO_REPAIRS, chosen, WRITE])
    expect([spares(), site.written().guests]).toEqual([['pve4'], { restart: false, recover: false, startMissed: true }])
    expect(output).toMatch(/Granted VM.PowerMgmt/)
    expect((await site.setup('proxmox', {}, [AS_BEFORE])).output).toContain('The configuration is unchanged')
    await site.setup('proxmox', { mayBeOff: 'pve2,pve3', yes: true })
    expect(spares()).toEqual(['pve2', 'pve3', 'pve4'])
    await site.setup('proxmox', { alwaysOn: 'pve3', startMissed: false, yes: true })
    expect([spares(), site.written().guests]).toEqual([
      ['pve2', 'pve4'],
      { restart: false, recover: false, startMissed: false },
    ])
    expect((await site.setup('proxmox', { mayBeOff: 'pve9', yes: true })).output).toContain(
      '--may-be-off pve9: expected',
    )
  })

  test('the node that has an address of this machine is marked, so that it is never power-cycled', async () => {
    const site = await SetupSite.open()
    site.environment = { machine: { ownAddresses: [site.address('pve2')] }, networks: [] }
    expect((await site.setup('proxmox', site.asRoot())).output).toContain('The watchdog runs on pve2.')
    expect(names(site.written().hosts.filter((host: { runsHere?: true }) => host.runsHere))).toEqual(['pve2'])
  })

  test('a certificate that no authority vouches for is pinned, with a warning about its renewal', async () => {
    const site = await SetupSite.open({ proxmox: { hasPerNodeCertificates: false } })
    const { output } = await site.setup('proxmox', site.asRoot())
    expect(output).toContain('After the certificate is renewed')
    expect(await site.check()).toMatchObject({ ok: true, endpoints: Array(4).fill({ trust: 'fingerprint' }) })
  })

  test('without a terminal, each missing answer is an error that names its flag', async () => {
    const site = await SetupSite.open()
    const { address, fingerprint, passwordFile } = site.asRoot()
    const cases = [
      ['--address', {}],
      ['--token-file', { address, fingerprint }],
      ['--channel-file', { address, fingerprint, passwordFile }],
      ['--page-password-file', { address, fingerprint, skip: 'notifications' }],
      ['--yes', { address, fingerprint, skip: 'notifications,page' }],
    ] as const
    for (const [flag, options] of cases) {
      expect(await site.setup(undefined, options)).toMatchObject({
        exit: 'usage',
        output: expect.stringContaining(flag),
      })
    }
    expect(site.text()).toBe('')
  })
})

describe('a second run', () => {
  test('after Ctrl-C nothing is configured, and the next run continues with the token without a login', async () => {
    const site = await SetupSite.open()
    const first = await site.setup('proxmox', {}, [
      ...site.trusting(),
      ...AS_ROOT,
      NO_REPAIRS,
      AS_BEFORE,
      ['Save these changes', CANCEL],
    ])
    expect(first.exit).toBe('interrupted')
    expect(Object.keys(site.files())).toEqual(['unfinished-setup.json'])
    const second = await site.setup('proxmox', {}, [...site.trusting(), NO_REPAIRS, AS_BEFORE, WRITE])
    expect(second.exit).toBe('ok')
    expect([...tokensOf(site).keys()]).toEqual(['watchdog'])
    expect((await site.check()).ok).toBe(true)
  })

  test('repeating the same command changes neither a file nor the token', async () => {
    const site = await SetupSite.open()
    await site.setup('proxmox', site.asRoot())
    const [files, tokens] = [site.files(), structuredClone(tokensOf(site))]
    expect((await site.setup('proxmox', site.asRoot())).exit).toBe('ok')
    expect((await site.setup('proxmox', {}, [AS_BEFORE])).output).toContain('No node has joined or left.')
    expect([site.files(), tokensOf(site)]).toEqual([files, tokens])
  })

  test('somebody else’s token of the same name is replaced only on request', async () => {
    const site = await SetupSite.open()
    site.access.users.set('watchdog@pve', { tokens: new Map([['watchdog', { secret: 'theirs', privsep: true }]]) })
    expect(await site.setup('proxmox', site.asRoot())).toMatchObject({
      exit: 'usage',
      output: expect.stringContaining('--replace-token'),
    })
    await site.setup('proxmox', site.asRoot(), [['already exists', ENTER]])
    expect(site.written().proxmox[0].token.id).toBe('watchdog@pve!watchdog-2')
    expect(tokensOf(site).get('watchdog').secret).toBe('theirs')
    await site.setup('proxmox', { ...site.asRoot(), tokenId: 'watchdog@pve!watchdog', replaceToken: true })
    expect([...tokensOf(site).keys()]).toEqual(['watchdog-3'])
    expect((await site.check()).ok).toBe(true)
  })

  test('privileges that no feature needs are revoked only on request', async () => {
    const site = await SetupSite.open()
    await site.setup('proxmox', site.asRoot())
    const role = () => site.access.roles.get('ProxmoxWatchdogGuests') ?? []
    site.access.roles.set('ProxmoxWatchdogGuests', ['VM.Audit', 'VM.Snapshot'])
    await site.setup('proxmox', site.asRoot())
    expect(role()).toEqual(expect.arrayContaining(['VM.GuestAgent.Audit', 'VM.Snapshot']))
    await site.setup('proxmox', site.asRoot(), [['does not need VM.Snapshot on /vms', ENTER]])
    expect(role()).toContain('VM.Snapshot')
    await site.setup('proxmox', { passwordFile: site.asRoot().passwordFile, revokePrivileges: true })
    expect(role()).not.toContain('VM.Snapshot')
    expect((await site.check()).ok).toBe(true)
  })

  test('a pasted token that lacks privileges keeps its own roles unless its owner agrees', async () => {
    const site = await SetupSite.open()
    const secret = '01234567-89ab-cdef-0123-456789abcdef'
    site.access.users.set('monitor@pve', { tokens: new Map([['mine', { secret, privsep: false }]]) })
    site.access.acl.push({ path: '/', type: 'user', ugid: 'monitor@pve', roleid: 'PVEAuditor', propagate: 1 })
    const acl = structuredClone(site.access.acl)
    const tokenFile = site.secret(JSON.stringify({ 'full-tokenid': 'monitor@pve!mine', value: secret }))
    const options = { ...site.asRoot(), tokenFile }
    expect((await site.setup('proxmox', options)).output).toMatch(
      /would override roles .* inherits: PVEAuditor.*--revoke-privileges/,
    )
    const alone = { ...options, passwordFile: undefined }
    expect(await site.setup('proxmox', alone)).toMatchObject({
      exit: 'usage',
      output: expect.stringContaining('--grant-later'),
    })
    expect(await site.setup('proxmox', { ...alone, grantLater: true })).toMatchObject({
      exit: 'ok',
      output: expect.stringContaining('still needs'),
    })
    expect(site.access.acl).toEqual(acl)
  })

  test('a node that has joined is added, and one that has left is removed on request with all its mentions', async () => {
    const site = await SetupSite.open()
    await site.setup('proxmox', site.asRoot())
    const before = site.text().replaceAll('pve4', 'old').replaceAll(site.address('pve4'), `${site.network}.99`)
    const ups = 'ups:\n  units: [{ name: rack, server: 127.0.0.1 }]\n  hosts: [{ host: old, units: [rack] }]\n'
    writeFileSync(site.file, `${before.replace('mode: dry-run', 'mode: act # since May')}${ups}`)
    await site.setup('proxmox', { yes: true, grantLater: true })
    expect(names(site.written().hosts)).toEqual(['pve1', 'pve2', 'pve3', 'old', 'pve4'])
    const { exit } = await site.setup('proxmox', {}, [['old is no longer in cluster lab', true], AS_BEFORE, WRITE])
    expect(exit).toBe('ok')
    expect(site.text()).not.toMatch(/\bold\b/)
    expect(site.text()).toContain('mode: act # since May')
    expect(await site.check()).toMatchObject({ ok: true, endpoints: Array(4).fill({ asked: true, trust: 'ca' }) })
  })

  test('an endpoint whose pinned certificate was renewed is trusted again through another node', async () => {
    const site = await SetupSite.open()
    await site.setup('proxmox', site.asRoot())
    writeFileSync(
      site.file,
      site.text().replace('node: pve2,', `node: pve2, tls: { fingerprint: "${'ab'.repeat(32)}" },`),
    )
    expect((await site.check()).ok).toBe(false)
    await site.setup('proxmox', { yes: true })
    expect((await site.check()).ok).toBe(true)
  })

  test('a node that is reached at another address gets it for both its endpoint and its probes', async () => {
    const site = await SetupSite.open()
    await site.setup('proxmox', site.asRoot())
    const before = site.written()
    writeFileSync(site.file, site.text().replaceAll(site.address(), `${site.network}.99`))
    await site.setup('proxmox', site.asRoot())
    expect(site.written()).toEqual(before)
  })

  test('configured hosts join the cluster, but a namesake at another address only if the owner says so', async () => {
    const site = await SetupSite.open()
    const before = `# Mine.\nhosts:\n  - { name: first, address: ${site.address()} }   # the old one\n  - { name: pve2, address: 127.0.0.2 }\n`
    writeFileSync(site.file, before, { mode: 0o640 })
    expect((await site.setup('proxmox', site.asRoot())).output).toContain('--match-by-name')
    await site.setup('proxmox', site.asRoot(), [['host pve2 (127.0.0.2) the same machine as node pve2', ENTER]])
    const { hosts } = site.written()
    expect(names(hosts)).toEqual(['first', 'pve2', 'lab-pve2', 'pve3', 'pve4'])
    expect(hosts.slice(0, 3)).toMatchObject([{ cluster: 'lab' }, { address: '127.0.0.2' }, { node: 'pve2' }])
    expect(hosts[1].cluster).toBeUndefined()
    expect(site.text()).toMatch(/^# Mine\.\n.*# the old one/s)
    expect(Object.entries(site.files()).find(([name]) => name.startsWith('config.yaml.before-'))?.[1]).toBe(before)
    expect(statSync(site.file).mode & 0o777).toBe(0o640)
  })

  test.each([
    ['carriage returns', '# Mine.\rmode: act\rhosts:\r  - { name: nas, address: 127.0.0.2 }\r'],
    ['non-breaking spaces', '# Mine.\nmode:\u00a0act\nhosts:\n  - { name: nas, address: 127.0.0.2 }\n'],
    ['an invisible character', '# Mine.\nmode: act\n\u200bhosts:\n  - { name: nas, address: 127.0.0.2 }\n'],
  ])('a file with %s, which the watchdog accepts, keeps its settings', async (_, text) => {
    const site = await SetupSite.open()
    writeFileSync(site.file, text)
    expect((await site.setup('page', { listen: 'local', pagePort: 8123, runsOn: 'nas', yes: true })).exit).toBe('ok')
    expect(site.written()).toEqual({
      mode: 'act',
      hosts: [{ name: 'nas', address: '127.0.0.2', runsHere: true }],
      http: { listen: '127.0.0.1', port: 8123 },
    })
  })

  test('the administrator’s password is not sent to a node that the configuration does not verify', async () => {
    const site = await SetupSite.open()
    await site.setup('proxmox', site.asRoot())
    writeFileSync(site.file, site.text().replace(/tls: \{.*\}/, 'tls: { verify: false }'))
    const logins = () => JSON.stringify(site.lab.proxmox().calls()).split('/access/ticket').length
    const before = logins()
    const options = { passwordFile: site.asRoot().passwordFile, revokePrivileges: true }
    expect(await site.setup('proxmox', options)).toMatchObject({
      exit: 'usage',
      output: expect.stringContaining(`--fingerprint ${site.fingerprint()}`),
    })
    expect(logins()).toBe(before)
    expect((await site.setup('proxmox', { ...options, fingerprint: site.fingerprint() })).exit).toBe('ok')
    expect(logins()).toBeGreaterThan(before)
  })

  test('a file with an error is reported and left alone', async () => {
    const site = await SetupSite.open()
    writeFileSync(site.file, 'hosts: [{ name: nas\n')
    expect(await site.setup('proxmox', site.asRoot())).toMatchObject({
      exit: 'configuration',
      output: expect.stringContaining('config.yaml:'),
    })
    expect(site.files()).toEqual({ 'config.yaml': 'hosts: [{ name: nas\n' })
  })

  test('an edit that somebody makes during the questions is not overwritten', async () => {
    const site = await SetupSite.open()
    writeFileSync(site.file, 'hosts: [{ name: nas, address: 127.0.0.2 }]\n')
    const edit = () => appendFileSync(site.file, '# meanwhile\n') ?? true
    const { exit } = await site.setup('proxmox', { ...site.asRoot(), yes: undefined }, [
      NO_REPAIRS,
      AS_BEFORE,
      ['Save these changes', edit],
    ])
    expect(exit).toBe('cannotCreate')
    expect(site.text()).toBe('hosts: [{ name: nas, address: 127.0.0.2 }]\n# meanwhile\n')
  })
})
