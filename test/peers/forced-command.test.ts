import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { configuredClusters } from '../../src/app/proxmox/configured-clusters.ts'
import type { Installation } from '../../src/app/setup/installation.ts'
import { testSshLogin } from '../../src/app/setup/ssh-access.ts'
import { createHostShell } from '../../src/clients/ssh/host-shell.ts'
import { createNodeShell } from '../../src/clients/ssh/node-shell.ts'
import { createHostUpdater } from '../../src/clients/ssh/updates/host-updater.ts'
import { parseConfiguration } from '../../src/config/load.ts'
import { formatProblems } from '../../src/config/problem.ts'
import { TEST_REGISTRIES } from '../support/config/registries.ts'
import { missingPeers, peerPath } from './find-peer.ts'
import { sshdCommand, sshdMissing } from './sshd.ts'

const folder = mkdtempSync(join(tmpdir(), 'forced-command-'))
const reason = sshdMissing(folder) ?? missingPeers('dropbear', 'dropbearkey')
if (reason !== undefined) console.warn(`skipped: forced commands on real SSH servers: ${reason}`)
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const at = (name: string) => join(folder, name)
/** The servers' forced command. It only writes a line. */
const POWEROFF = at('poweroff')
const countShutdowns = () => readFileSync(at('shutdowns'), 'utf8').split('\n').length - 1

const ports = { OpenSSH: 0, ForceCommand: 0, Dropbear: 0 }
type Server = keyof typeof ports
const servers: ChildProcess[] = []

function createKeys(): void {
  const keygen = (...args: string[]) => execFileSync('ssh-keygen', ['-q', ...args])
  const keys = ['host', 'free', 'forced', 'expiring', 'unlisted', 'ca', 'user-ca', 'cert', 'user-cert', 'free-cert']
  for (const name of keys) keygen('-t', 'ed25519', '-N', '', '-f', at(name))
  const sign = (ca: string, key: string, ...options: string[]) =>
    keygen('-s', at(ca), '-I', key, '-n', 'root', ...options, at(`${key}.pub`))
  sign('ca', 'cert', '-O', `force-command=${POWEROFF}`)
  sign('user-ca', 'user-cert', '-O', `force-command=${POWEROFF}`)
  sign('user-ca', 'free-cert')
  const lines = Object.entries({
    free: '',
    forced: `no-pty,command="${POWEROFF}" `,
    expiring: `restrict,expiry-time="20990101",command="${POWEROFF}" `,
    'user-ca': 'cert-authority ',
  }).map(([key, options]) => options + readFileSync(at(`${key}.pub`), 'utf8'))
  mkdirSync(at('.ssh'), { mode: 0o700 })
  writeFileSync(at('.ssh/authorized_keys'), lines.join(''), { mode: 0o600 })
}

function startSshd(): void {
  const config = `ListenAddress 127.0.0.1:${ports.OpenSSH}
ListenAddress 127.0.0.1:${ports.ForceCommand}
HostKey ${at('host')}
AuthorizedKeysFile ${at('.ssh/authorized_keys')}
TrustedUserCAKeys ${at('ca.pub')}
PidFile none
StrictModes no
UsePAM no
PermitRootLogin yes
Match LocalPort ${ports.ForceCommand}
  ForceCommand ${POWEROFF}
`
  writeFileSync(at('sshd_config'), config)
  const [program = '', ...args] = sshdCommand(folder, at('sshd_config'))
  servers.push(spawn(program, args, { stdio: 'ignore' }))
}

/** Dropbear reads the keys only from the user's home, so it gets its own /etc/passwd in a private mount namespace. */
function startDropbear(): void {
  execFileSync(peerPath('dropbearkey'), ['-t', 'ed25519', '-f', at('dropbear-host')], { stdio: 'ignore' })
  writeFileSync(at('dropbear-passwd'), `root:x:0:0::${folder}:/bin/sh\n`)
  const script = 'mount --bind "$0" /etc/passwd && exec "$@"'
  const options = ['-F', '-E', '-r', at('dropbear-host'), '-P', at('pid'), '-p', `127.0.0.1:${ports.Dropbear}`]
  const args = ['--mount', 'sh', '-c', script, at('dropbear-passwd'), peerPath('dropbear'), ...options]
  servers.push(spawn('unshare', args, { stdio: 'ignore' }))
}

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(() => true)
    .catch(() => false)
    .finally(() => socket.destroy())
}

const login = (server: Server, key: string) => ({
  user: 'root',
  port: ports[server],
  keyFile: at(key),
  knownHostsFile: at('known_hosts'),
  addresses: { nas: '127.0.0.1' },
})

const nas = (server: Server, key: string, forcedCommand?: boolean, command = POWEROFF) =>
  createHostShell('nas', { ...login(server, key), command: [command], sudo: false, forcedCommand })

describe.skipIf(reason)('forced commands on real SSH servers', () => {
  beforeAll(async () => {
    writeFileSync(POWEROFF, `#!/bin/sh\necho off >>${at('shutdowns')}\n`, { mode: 0o755 })
    createKeys()
    for (const server of Object.keys(ports) as Server[]) ports[server] = await findFreePort()
    startSshd()
    startDropbear()
    for (const port of Object.values(ports)) while (!(await isListening(port))) await sleep(20)
  })
  beforeEach(() => writeFileSync(at('shutdowns'), ''))
  afterAll(() => {
    for (const server of servers) server.kill()
  })

  test.each<[Server, string, boolean | undefined, RegExp]>([
    ['OpenSSH', 'forced', undefined, /is restricted to a forced command/],
    ['OpenSSH', 'expiring', undefined, /is restricted to a forced command/],
    ['OpenSSH', 'cert', undefined, /is restricted to a forced command/],
    ['OpenSSH', 'user-cert', undefined, /is restricted to a forced command/],
    ['OpenSSH', 'free', true, /is restricted to a forced command/],
    ['ForceCommand', 'free', true, /is restricted to a forced command/],
    ['Dropbear', 'forced', true, /is restricted to a forced command/],
    ['OpenSSH', 'free', undefined, /was not checked.*`forcedCommand: false`/],
    ['ForceCommand', 'free', undefined, /was not checked.*`forcedCommand: false`/],
    ['Dropbear', 'forced', undefined, /was not checked.*`forcedCommand: false`/],
    ['Dropbear', 'free', undefined, /was not checked.*`forcedCommand: false`/],
  ])(
    'with %s, the key %s and forcedCommand %s, only the login is tested, and the shutdown works',
    async (server, key, forcedCommand, limitation) => {
      const shell = nas(server, key, forcedCommand)
      expect(await shell.testLogin()).toEqual({ ok: true, limitation: expect.stringMatching(limitation) })
      expect(countShutdowns()).toBe(0)
      expect(await shell.shutDown()).toMatchObject({ ok: true })
      expect(countShutdowns()).toBe(1)
    },
  )

  test('a forced command that the server reports outranks forcedCommand: false', async () => {
    expect(await nas('OpenSSH', 'forced', false).testLogin()).toHaveProperty('limitation')
    expect(countShutdowns()).toBe(0)
  })

  test.each<[Server, string, boolean | undefined]>([
    ['OpenSSH', 'free', false],
    ['OpenSSH', 'free-cert', false],
    ['Dropbear', 'free', false],
  ])(
    'with %s, the key %s and forcedCommand %s, the shutdown command is checked',
    async (server, key, forcedCommand) => {
      expect(await nas(server, key, forcedCommand).testLogin()).toEqual({ ok: true })
      expect(await nas(server, key, forcedCommand, at('absent')).testLogin()).toMatchObject({ code: 'refused' })
      expect(countShutdowns()).toBe(0)
    },
  )

  test('a ForceCommand that the configuration denies is run by one test only, which names the setting', async () => {
    const shell = nas('ForceCommand', 'free', false)
    const failure = { ok: false, sentence: expect.stringMatching(/ForceCommand.*`forcedCommand: true`/) }
    expect([await shell.testLogin(), await shell.testLogin()]).toMatchObject([failure, failure])
    expect(countShutdowns()).toBe(1)
    await shell.shutDown()
    expect(countShutdowns()).toBe(2)
  })

  test('a login without a session still reports a rejected key and a closed port, without the debug log', async () => {
    for (const server of ['OpenSSH', 'Dropbear'] as const)
      expect((await nas(server, 'unlisted', true).testLogin()).sentence).toBe('nas (127.0.0.1) rejected the SSH key.')
    const port = await findFreePort()
    expect((await createNodeShell('home', { ...login('OpenSSH', 'free'), port }).inspect('nas')).sentence).toBe(
      `nas (127.0.0.1) cannot be reached by SSH (ssh: connect to host 127.0.0.1 port ${port}: Connection refused).`,
    )
  })

  test('a restricted key of a cluster opens a session only for a shutdown', async () => {
    const settings = login('OpenSSH', 'forced')
    const shell = createNodeShell('home', settings)
    const refusal = { code: 'forced-command', mayHaveRun: false }
    expect(await shell.inspect('nas')).toMatchObject(refusal)
    expect(await shell.runCommand('nas', 'mask-mux')).toMatchObject(refusal)
    expect(await createHostUpdater('home', settings).inspect('nas', undefined)).toMatchObject(refusal)
    expect(await testSshLogin({} as Installation, settings, 'nas')).toMatchObject(refusal)
    expect(countShutdowns()).toBe(0)
    await shell.runCommand('nas', 'shut-down')
    expect(countShutdowns()).toBe(1)
  })

  test.each<[Server, string, string]>([
    ['Dropbear', 'forced', ''],
    ['ForceCommand', 'free', ', forcedCommand: true'],
  ])('a NAS with %s that is listed in a cluster is not shut down by the cluster’s login', async (server, key, more) => {
    const ssh = `keyFile: ${at(key)}, port: ${ports[server]}`
    const text = `stateDirectory: ${folder}
hosts: [{ name: nas, address: 127.0.0.1, probes: [icmp] }]
proxmox:
  - endpoints: [{ node: pve1, url: "https://127.0.0.1:8006" }]
    token: { id: a@pve!b, secret: { file: /dev/null } }
    ssh: { ${ssh} }
ups:
  units: [{ name: rack, server: 127.0.0.1 }]
  hosts: [{ host: nas, units: [rack], ssh: { ${ssh}${more} } }]
`
    const loaded = parseConfiguration({ file: 'c.yaml', text, env: {} }, TEST_REGISTRIES)
    if (!loaded.ok) throw new TypeError(formatProblems(loaded.problems))
    const settings = configuredClusters(loaded.configuration)[0]!.ssh!
    expect(await testSshLogin({} as Installation, settings, 'nas')).toMatchObject({ code: 'forced-command' })
    expect(countShutdowns()).toBe(0)
  })
})
