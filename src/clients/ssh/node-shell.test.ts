import { execFileSync, spawnSync } from 'node:child_process'
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { FakeNode } from '../../../test/support/clients/ssh/fake-node.ts'
import { NODE_COMMANDS } from '../../ports/node-shell.ts'
import { buildSshArguments, isSafeSshAddress } from './arguments.ts'
import { NODE_COMMAND_SCRIPTS } from './command-scripts.ts'
import { INSPECT_NODE_SCRIPT } from './inspect-script.ts'
import { createNodeShell } from './node-shell.ts'
import { createHostUpdater } from './updates/host-updater.ts'

let node: FakeNode
beforeEach(() => {
  node = new FakeNode().setUpFreshInstall()
})
afterEach(() => node.remove())

const settings = () => ({
  user: 'root',
  port: 22,
  keyFile: join(node.root, 'key'),
  knownHostsFile: join(node.root, 'state', 'ssh', 'known_hosts'),
  addresses: { pve1: '10.0.0.1', odd: '-oProxyCommand=reboot' },
})
const shell = (timeoutMs = 20_000) => createNodeShell('home', settings(), { program: node.ssh, timeoutMs })
const fails = (words: string, code = 255) => node.installSsh(`cat >/dev/null; echo '${words}' >&2; exit ${code}`)

describe('inspecting a node', () => {
  test('an inspection reports the holder of the watchdog device, its module, and the clients', async () => {
    expect(await shell().inspect('pve1')).toEqual({
      ok: true,
      facts: {
        root: true,
        marker: false,
        deviceNode: true,
        holders: [{ device: join(node.root, 'dev/watchdog'), pid: 77, command: 'watchdog-mux' }],
        devices: [{ name: 'watchdog0', identity: 'Software Watchdog', timeoutS: 10, state: 'active', nowayout: false }],
        modules: [{ name: 'softdog', parameters: { nowayout: '0', soft_margin: '60' } }],
        units: {
          'watchdog-mux': { enabled: 'enabled', activeState: 'active', pid: 77 },
          'pve-ha-lrm': { enabled: 'enabled', activeState: 'active', pid: 77 },
          'pve-ha-crm': { enabled: 'enabled', activeState: 'active', pid: 77 },
        },
        haManagerVersion: '5.1.3',
        hasNetworkRescue: false,
      },
    })
    node.setClientsConnected(true)
    node.put('etc/default/pve-ha-manager', 'WATCHDOG_MODULE="ipmi_watchdog"\n')
    expect(await shell().inspect('pve1')).toMatchObject({
      facts: { marker: true, configuredModule: 'ipmi_watchdog' },
    })
    expect(node.commands).toEqual([])
  })

  test.each([
    ['rescue', "NETWORK_RESCUE='yes'", true],
    ['rescue', "NETWORK_RESCUE='dry-run'", false],
    ['cards', "NETWORK_RESCUE='no'\nCARD_RESET='yes'", true],
    ['refresh', "NETWORK_RESCUE='no'", false],
  ])('an inspection tells from the timer %s and %j whether the network is repaired', async (timer, settings, has) => {
    node.put(`etc/systemd/system/timers.target.wants/proxmox-watchdog-node-${timer}.timer`, '')
    node.put('etc/default/proxmox-watchdog-node', `${settings}\n`)
    expect(await shell().inspect('pve1')).toMatchObject({ facts: { hasNetworkRescue: has } })
  })

  // Opening a named pipe blocks until its other end is opened, so the script would hang if it opened the device.
  test('an inspection opens no watchdog device', async () => {
    execFileSync('rm', [join(node.root, 'dev/watchdog')])
    execFileSync('mkfifo', [join(node.root, 'dev/watchdog'), join(node.root, 'dev/watchdog0')])
    symlinkSync(join(node.root, 'dev/watchdog0'), join(node.root, 'proc/77/fd/4'))
    const looked = await shell().inspect('pve1')
    expect(looked).toMatchObject({ ok: true, facts: { deviceNode: true, holders: [{}, {}] } })
  })

  test.each([['look', INSPECT_NODE_SCRIPT] as const, ...Object.entries(NODE_COMMAND_SCRIPTS)])(
    'the script %s uses the device path only in comparisons, and is valid shell',
    (_, script) => {
      const places = script.split('\n').filter((line) => line.includes('/dev/watchdog'))
      for (const line of places)
        expect(line).toMatch(/-lname '\/dev\/watchdog\*'|for name in \/dev\/watchdog\*; do \[ -e "\$name" \]/)
      expect(script).not.toMatch(/[<>]\s*["']?\S*\/dev\/(?!null)/)
      expect(script).not.toMatch(/wdctl|\bcat\b|\bdd\b|\btouch\b|\becho V\b/)
      expect(spawnSync('sh', ['-n'], { input: script }).status).toBe(0)
    },
  )
})

describe('actions on a node', () => {
  test('watchdog-mux is stopped only if it has no clients and is the sole holder of a stoppable device', async () => {
    node.setClientsConnected(true)
    expect(await shell().runCommand('pve1', 'stop-mux')).toEqual({
      ok: false,
      code: 'refused',
      sentence: 'pve1 (10.0.0.1) refused: clients are connected to watchdog-mux: stopping it now would reset the node.',
      mayHaveRun: false,
    })
    node.setClientsConnected(false)
    node.put('sys/class/watchdog/watchdog0/nowayout', '1\n')
    expect(await shell().runCommand('pve1', 'stop-mux')).toMatchObject({ code: 'refused' })
    node.put('sys/class/watchdog/watchdog0/nowayout', '0\n')
    node.put('proc/1/fd/x', '')
    symlinkSync(join(node.root, 'dev/watchdog'), join(node.root, 'proc/1/fd/9'))
    expect(await shell().runCommand('pve1', 'stop-mux')).toMatchObject({ code: 'refused' })
    expect(node.commands).toEqual([])
    execFileSync('rm', [join(node.root, 'proc/1/fd/9')])
    expect(await shell().runCommand('pve1', 'stop-mux')).toEqual({ ok: true })
    expect(node.commands).toEqual(['systemctl stop watchdog-mux.service'])
    expect(await shell().runCommand('pve1', 'stop-mux')).toEqual({ ok: true })
    expect(node.commands).toHaveLength(1)
  })

  test('softdog is unloaded only once no process holds the device', async () => {
    expect(await shell().runCommand('pve1', 'unload-softdog')).toMatchObject({ code: 'refused' })
    await shell().runCommand('pve1', 'mask-mux')
    await shell().runCommand('pve1', 'stop-mux')
    expect(await shell().runCommand('pve1', 'unload-softdog')).toEqual({ ok: true })
    expect(await shell().inspect('pve1')).toMatchObject({
      facts: {
        deviceNode: false,
        holders: [],
        devices: [],
        modules: [],
        units: { 'watchdog-mux': { enabled: 'masked', pid: 0 } },
      },
    })
    expect(await shell().runCommand('pve1', 'unload-softdog')).toEqual({ ok: true })
  })

  test('watchdog-mux is started again unless a stale marker exists', async () => {
    await shell().runCommand('pve1', 'mask-mux')
    await shell().runCommand('pve1', 'stop-mux')
    node.setClientsConnected(true)
    expect(await shell().runCommand('pve1', 'start-mux')).toMatchObject({ code: 'refused' })
    node.setClientsConnected(false)
    expect(await shell().runCommand('pve1', 'unmask-mux')).toEqual({ ok: true })
    expect(await shell().runCommand('pve1', 'start-mux')).toEqual({ ok: true })
    expect(node.commands.slice(-2)).toEqual([
      'systemctl unmask watchdog-mux.service',
      'systemctl start watchdog-mux.service',
    ])
  })

  test('every node action requires root', async () => {
    node.installProgram('id', 'echo 1000')
    for (const act of NODE_COMMANDS) expect(await shell().runCommand('pve1', act)).toMatchObject({ code: 'refused' })
    expect(node.commands).toEqual([])
  })
})

describe('SSH failures', () => {
  test.each([
    ['Host key verification failed.', 'host-key', false],
    ['root@10.0.0.1: Permission denied (publickey).', 'unauthorized', false],
    ['ssh: connect to host 10.0.0.1 port 22: Connection refused', 'unreachable', true],
    ['ssh: connect to host 10.0.0.1 port 22: Connection timed out', 'unreachable', true],
    ['something new', 'failed', true],
  ])('the ssh error %s is classified', async (words, code, mayHaveRun) => {
    fails(words)
    expect(await shell().runCommand('pve1', 'stop-mux')).toMatchObject({ ok: false, code, mayHaveRun })
    expect(await shell().inspect('pve1')).toMatchObject({ ok: false, code, mayHaveRun: false })
  })

  test('a connection that the node closes without a word is reported with what to check', async () => {
    fails('')
    expect((await shell().inspect('pve1')).sentence).toMatch(/closed the connection without giving a reason.*fail2ban/)
  })

  test('ssh is not run for a node whose address is missing or looks like an option', async () => {
    for (const name of ['pve9', 'odd', 'toString', '__proto__']) {
      expect(shell().hasAccess(name)).toBe(false)
      expect(await shell().inspect(name)).toMatchObject({ code: 'not-configured' })
    }
  })

  test('a missing ssh, a hanging node, and unexpected or truncated output are each reported as failures', async () => {
    const nowhere = createNodeShell('home', settings(), { program: '/nowhere/ssh' })
    expect(await nowhere.inspect('pve1')).toMatchObject({ code: 'not-installed' })
    node.installProgram('ssh', 'exec sleep 60')
    expect(await shell(300).runCommand('pve1', 'mask-mux')).toMatchObject({ code: 'timeout', mayHaveRun: false })
    expect(await shell(300).runCommand('pve1', 'shut-down')).toMatchObject({ code: 'timeout', mayHaveRun: true })
    for (const words of ['Welcome!', 'proxmox-watchdog inside 1\nuid 0\nmarker no']) {
      node.installSsh(`head -n 1 | sh; printf '%s\\n' '${words}'`)
      expect(await shell().inspect('pve1')).toMatchObject({
        code: 'malformed-answer',
        sentence: expect.stringContaining('Unexpected'),
      })
    }
  })
})

describe('a `ForceCommand` that is not declared', () => {
  const forcePoweroff = () => node.installSsh(`cat >/dev/null; echo Goodbye; echo poweroff >>${node.root}/commands`)

  test('a forced command is run only once, by whichever client uses the same settings', async () => {
    forcePoweroff()
    const shared = settings()
    const newShell = () => createNodeShell('home', shared, { program: node.ssh })
    expect(await newShell().inspect('pve1')).toMatchObject({ sentence: expect.stringContaining('ForceCommand') })
    expect(await newShell().inspect('pve1')).toMatchObject({ ok: false, code: 'malformed-answer' })
    expect(await newShell().runCommand('pve1', 'stop-mux')).toMatchObject({ ok: false, mayHaveRun: false })
    const updater = createHostUpdater('home', shared, { program: node.ssh })
    expect(await updater.inspect('pve1', undefined)).toMatchObject({ ok: false })
    expect(node.commands).toEqual(['poweroff'])
  })

  test('a node whose forced command was noticed can still be shut down, and is tried again after a reload', async () => {
    forcePoweroff()
    const first = shell()
    await first.inspect('pve1')
    await first.runCommand('pve1', 'shut-down')
    await shell().inspect('pve1')
    expect(node.commands).toEqual(['poweroff', 'poweroff', 'poweroff'])
  })

  test('a broken connection is not taken for a forced command, because a node that reboots must stay reachable', async () => {
    const same = shell()
    fails('Connection to 10.0.0.1 closed by remote host.')
    expect(await same.inspect('pve1')).toMatchObject({ code: 'unreachable' })
    node.installSsh('exec sh -s')
    expect(await same.inspect('pve1')).toMatchObject({ ok: true })
  })
})

describe('the command line of ssh', () => {
  test('ssh is run without prompts or configuration files, and the script is not in its arguments', async () => {
    await shell().inspect('pve1')
    const args = node.text('arguments').trimEnd().split('\n')
    expect(args.slice(0, 2)).toEqual(['-F', '/dev/null'])
    expect(args).toEqual(
      expect.arrayContaining(['BatchMode=yes', 'StrictHostKeyChecking=accept-new', 'IdentitiesOnly=yes']),
    )
    expect(args).toContain(`UserKnownHostsFile="${settings().knownHostsFile}"`)
    expect(args.slice(-3)).toEqual(['--', '10.0.0.1', 'sh -s'])
    expect(node.text('script')).toBe(`echo proxmox-watchdog-script\n${INSPECT_NODE_SCRIPT}`)
  })

  test('the real ssh reads a path with a space, a quote or a % unchanged', () => {
    const path = "/var/lib/proxmox watchdog/100%/a'b"
    const args = buildSshArguments({ ...settings(), knownHostsFile: path, keyFile: '/k' }, '10.0.0.1')
    const real = spawnSync('ssh', ['-G', ...args.slice(0, -1)], { encoding: 'utf8' })
    if (real.error !== undefined) return console.warn(`skipped: the real ssh: ${real.error.message}`)
    expect(real.stderr).toBe('')
    expect(real.stdout).toMatch(/^batchmode yes$/m)
    expect(real.stdout).toContain(`userknownhostsfile ${path}\n`)
  })

  test('no valid address can be mistaken for an option', async () => {
    await fc.assert(fc.property(fc.string(), (text) => !isSafeSshAddress(text) || /^[A-Za-z0-9:]/.test(text)))
    for (const good of ['10.0.0.1', 'fe80::1%eth0', 'pve1.example.org']) expect(isSafeSshAddress(good)).toBe(true)
    for (const bad of ['', '-l', 'root@pve1', 'a b', 'a;b', '$(x)']) expect(isSafeSshAddress(bad)).toBe(false)
  })
})
