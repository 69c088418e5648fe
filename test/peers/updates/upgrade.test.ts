import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { makeKey } from '../debian-host.ts'
import { cannotBootProxmox } from './proxmox-host.ts'
import { UpdatedHost } from './updated-host.ts'

if (cannotBootProxmox) console.warn(`skipped: upgrades of a real Debian: ${cannotBootProxmox}`)

describe.skipIf(cannotBootProxmox)('upgrading a real Debian over SSH', () => {
  let pve: UpdatedHost
  beforeAll(() => {
    pve = new UpdatedHost()
    return pve.boot()
  })
  afterAll(() => pve.stop())

  const sh = (commands: string) => pve.host.must(commands)
  const afterwards = (commands: string) => onTestFinished(async () => void (await sh(commands)))
  const versions = (names: string) => sh(`dpkg-query -W -f '\${Version} ' ${names}`)
  const at = (version: string, ...names: string[]) => names.map((name) => ({ name, version }))
  const checkFailure = async (...args: Parameters<UpdatedHost['updater']>) => {
    const answer = await pve.updater(...args).check('pve1', false)
    return answer.ok ? 'ok' : answer.sentence
  }

  /** Starts an upgrade whose package waits for /var/tmp/NAME.go, and returns once it waits. */
  async function startSlow(name: string): Promise<string> {
    await pve.has({ name, version: '1' })
    const postinst = `echo ran >>/var/log/${name}; until [ -e /var/tmp/${name}.go ]; do sleep 0.1; done`
    pve.repository.publish({ name, version: '2', postinst })
    const unit = await pve.start()
    await sh(`until [ -e /var/log/${name} ]; do sleep 0.1; done`)
    return unit
  }

  async function addSource(uri: string): Promise<void> {
    await sh(`echo 'deb ${uri} stable main' >/etc/apt/sources.list.d/other.list`)
    afterwards('rm /etc/apt/sources.list.d/other.list')
  }

  /** A web server on the host's loopback that answers with `status`, or never. */
  async function mirror(status?: number): Promise<number> {
    const server = createServer((_, response) => status && response.writeHead(status).end()).listen(0, '127.0.0.1')
    onTestFinished(() => server.close().closeAllConnections())
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    await pve.host.reach(port)
    return port
  }

  test('the upgrade installs what the check announced, and a held package stays with a warning', async () => {
    await pve.has(...at('1', 'good', 'held', 'obsolete'))
    await sh('apt-mark hold held')
    afterwards('apt-mark unhold held')
    const fields = { Depends: 'library', Conflicts: 'obsolete', Replaces: 'obsolete', Priority: 'important' }
    pve.repository.publish({ name: 'good', version: '2', fields }, ...at('2', 'held', 'library'))
    expect(await pve.pending()).toEqual({
      packages: [
        { name: 'library', to: '2' },
        { name: 'good', from: '1', to: '2' },
      ],
      rebootReasons: [],
      problems: [{ code: 'removals', blocks: 'nothing', sentence: 'The upgrade will remove obsolete from pve1.' }],
    })
    expect(await versions('good')).toBe('1')
    expect(await pve.upgrade()).toMatchObject({
      upgrade: { state: 'done' },
      packagesBusy: false,
      rebootReasons: [],
      problems: [
        {
          code: 'held',
          blocks: 'nothing',
          sentence: expect.stringContaining('Held packages on pve1 will not be upgraded: held.'),
        },
      ],
    })
    expect(await versions('good held library')).toBe('2 1 2')
  })

  test('--security-only takes packages with a security fix, also one that a point release has overtaken', async () => {
    await pve.has(...at('1', 'feature', 'fixed', 'overtaken'))
    await sh('apt-mark auto fixed')
    const fixes = [...at('2', 'fixed', 'overtaken'), ...at('1', 'feature')].map((each) => ({ ...each, security: true }))
    pve.repository.publish(...fixes, ...at('3', 'feature', 'overtaken'))
    await pve.upgrade({ securityOnly: true })
    expect(await versions('feature fixed overtaken')).toBe('1 2 3')
    expect(await sh('apt-mark showauto fixed')).toBe('fixed')
    expect((await pve.pending(true)).packages).toEqual([])
  })

  test('a changed configuration file is kept or replaced as the policy says, and is named', async () => {
    const version = (number: string) => ({
      name: 'settings',
      version: number,
      files: { '/etc/settings': `${number}\n` },
    })
    await pve.has(version('1'))
    await sh('echo mine >/etc/settings')
    pve.repository.publish(version('2'))
    expect((await pve.upgrade()).upgrade).toEqual({ state: 'done', sentence: expect.stringContaining('/etc/settings') })
    expect(await sh('cat /etc/settings{,.dpkg-dist}')).toBe('mine\n2')
    pve.repository.publish(version('3'))
    await pve.upgrade({ changedFiles: 'replace' })
    expect(await sh('cat /etc/settings{,.dpkg-old}')).toBe('3\nmine')
  })

  test('a package that asks a question gets the default answer', async () => {
    await pve.has(...at('1', 'asking', 'reading'))
    const templates = 'Template: asking/disk\nType: string\nDefault: sda\nDescription: Which disk?\n'
    const postinst = `. /usr/share/debconf/confmodule
      db_input critical asking/disk || true; db_go; db_get asking/disk; echo "$RET" >/tmp/disk`
    pve.repository.publish(
      { name: 'asking', version: '2', control: { templates }, postinst },
      { name: 'reading', version: '2', postinst: 'read -r answer || read -r answer </dev/tty || true' },
    )
    expect((await pve.upgrade()).upgrade).toEqual({ state: 'done' })
    expect(await sh('cat /tmp/disk')).toBe('sda')
  })

  test('an upgrade outlives every SSH session, runs once however often it is started, and forbids a reboot', async () => {
    const unit = await startSlow('slow')
    await sh("systemctl stop 'test-sshd@*'; systemctl daemon-reexec")
    pve.host.dropConnections()
    await pve.start({ unit })
    const facts = await pve.facts(unit)
    expect(facts).toMatchObject({
      upgrade: { state: 'running', sentence: 'Setting up slow.' },
      packagesBusy: true,
      problems: [],
    })
    expect(await pve.act({ do: 'reboot', bootId: facts.bootId })).toBe(
      'pve1 (127.0.0.1) refused: apt or dpkg is running.',
    )
    await sh('touch /var/tmp/slow.go')
    expect((await pve.finish(unit)).upgrade).toEqual({ state: 'done' })
    pve.repository.publish(...at('3', 'slow'))
    await pve.upgrade({ unit })
    expect(await versions('slow')).toBe('2')
  })

  test('an upgrade that lost power is reported as interrupted, the next one finishes it, and results are kept', async () => {
    pve.repository.clear()
    await pve.upgrade({ unit: 'earlier' })
    const unit = await startSlow('cut')
    await pve.host.powerOff()
    await pve.host.powerOn()
    expect((await pve.facts('earlier')).upgrade).toEqual({ state: 'done' })
    expect((await pve.facts('never')).upgrade).toEqual({ state: 'missing' })
    expect((await pve.facts(unit)).upgrade).toEqual({
      state: 'failed',
      sentence: expect.stringContaining('was interrupted'),
    })
    await sh('touch /var/tmp/cut.go')
    expect(await pve.upgrade()).toMatchObject({ upgrade: { state: 'done' }, problems: [] })
  })

  test('a package that fails to configure is named, and blocks the host until it is repaired', async () => {
    await pve.has(...at('1', 'broken'))
    pve.repository.publish({ name: 'broken', version: '2', postinst: 'exit 1' })
    expect(await pve.upgrade()).toMatchObject({
      upgrade: {
        state: 'failed',
        sentence: expect.stringMatching(/^dpkg could not install broken on pve1\..* See the log at /),
      },
      problems: [{ code: 'half-configured', blocks: 'upgrade', sentence: expect.stringContaining('broken on pve1') }],
    })
    pve.repository.publish(...at('3', 'broken'))
    expect(await pve.upgrade()).toMatchObject({ upgrade: { state: 'done' }, problems: [] })
  })

  test("somebody else's dpkg is seen, and waited for until the deadline", async () => {
    pve.repository.publish({ name: 'other', version: '1', postinst: 'touch /tmp/other; sleep infinity' })
    await sh('systemd-run -u other dpkg -i /srv/packages/other_1.deb; until [ -e /tmp/other ]; do sleep 0.1; done')
    afterwards('systemctl stop other; dpkg -P other')
    expect(await pve.upgrade({ deadlineMs: 1000 })).toMatchObject({
      upgrade: {
        state: 'failed',
        sentence: expect.stringMatching(/^Another apt or dpkg process is running on pve1\./),
      },
      packagesBusy: true,
    })
  })

  test('an upgrade that would remove proxmox-ve or start a new major release is not begun', async () => {
    await pve.has(...at('8.4.1', 'proxmox-ve', 'pve-manager', 'rival'))
    pve.repository.publish(...at('9.0.3', 'pve-manager'))
    expect((await pve.pending()).problems).toMatchObject([
      { blocks: 'upgrade', sentence: expect.stringContaining('new major release') },
    ])
    pve.repository.clear()
    pve.repository.publish({ name: 'rival', version: '9', fields: { Conflicts: 'proxmox-ve', Priority: 'important' } })
    expect((await pve.upgrade()).upgrade?.sentence).toMatch(/^The upgrade would remove proxmox-ve from pve1\./)
    expect(await versions('proxmox-ve rival')).toBe('8.4.1 8.4.1')
  })

  test('too little space is found beforehand, and a disk that fills up is named as the cause', async () => {
    await pve.has(...at('1', 'large'))
    await sh('mount -t tmpfs -o size=64k tmpfs /boot')
    afterwards('umount /boot')
    const files = { '/boot/large': 'x'.repeat(100_000) }
    pve.repository.publish({ name: 'large', version: '2', files, fields: { 'Installed-Size': '2000000000' } })
    expect((await pve.pending()).problems.map(({ sentence }) => sentence)).toEqual([
      expect.stringMatching(/^pve1 has \d+ MB free on \/ and needs 2048050 MB\./),
      expect.stringMatching(/^pve1 has 0 MB free on \/boot and needs 50 MB\./),
    ])
    expect(await pve.upgrade()).toMatchObject({
      upgrade: { state: 'failed', sentence: expect.stringMatching(/^A disk on pve1 is full\./) },
      problems: [{ code: 'disk-full', blocks: 'upgrade' }],
    })
  })

  test('an enterprise repository without a subscription fails the check', async () => {
    await sh('echo 127.0.0.1 enterprise.proxmox.com >>/etc/hosts')
    await addSource(`http://enterprise.proxmox.com:${await mirror(401)}/debian/pve`)
    expect(await checkFailure()).toMatch(/^pve1 uses a Proxmox enterprise repository without a valid subscription\./)
  })

  test('a name that does not resolve fails the check, although apt only warns of it', async () => {
    await addSource('http://user:secret@mirror.invalid/debian')
    expect(await checkFailure()).toBe(
      'pve1 cannot resolve mirror.invalid. Check its DNS settings and the name in its apt sources.',
    )
  })

  test('a mirror that refuses connections is named', async () => {
    await addSource('http://127.0.0.1:81/debian')
    expect(await checkFailure()).toMatch(/^pve1 cannot reach the mirror 127.0.0.1:81\./)
  })

  test('a mirror that hangs ends the check and the upgrade at their deadlines', async () => {
    await addSource(`http://127.0.0.1:${await mirror()}/debian`)
    const sentence = expect.stringMatching(/^A download on pve1 did not finish in time/)
    expect(await checkFailure({}, { refreshTimeoutMs: 1000 })).toEqual(sentence)
    expect(await pve.upgrade({ deadlineMs: 1000 })).toMatchObject({
      upgrade: { state: 'failed', sentence },
      packagesBusy: false,
    })
  })

  test('a key that is refused, and a user other than root, are reported as such', async () => {
    expect(await checkFailure({ keyFile: makeKey(join(pve.folder, 'other')) })).toMatch(/^pve1 .* rejected the SSH key/)
    expect(await checkFailure({ user: 'owner' })).toBe('pve1 (127.0.0.1) refused: updates need to log in as root.')
  })

  test("maintenance is queued by ha-manager, and its refusal is not taken for SSH's", async () => {
    for (const enable of [true, false])
      expect(await pve.act({ do: 'maintenance', target: 'pve2', enable })).toBe('done')
    expect(await sh('cat /etc/pve/ha/crm_commands')).toBe('enable-node-maintenance pve2\ndisable-node-maintenance pve2')
    expect(await pve.act({ do: 'maintenance', target: 'pve9', enable: true })).toBe(
      "pve1 (127.0.0.1) refused: ha-manager failed: no such cluster node 'pve9'.",
    )
  })

  test.each(['--help', '../x', 'a b', ''])('the name %j is refused', async (target) => {
    expect(await pve.act({ do: 'maintenance', target, enable: true })).toContain(
      'is not a valid node, kernel or systemd unit name',
    )
  })
})
