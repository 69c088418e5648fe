import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { build, converse, file, guest, have, install, node, ours, read, STAND_INS, why } from './lxc/fake-node.ts'

const acceptDefaults = () => converse([], Array(7).fill('\n'))
const listTokens = () => read('access').match(/^token .*/gm)

describe.skipIf(why !== '')(`the installer after a failure${why}`, () => {
  test.each([
    ['a command is killed without a word', 'killed-apt-get', /`apt-get install` ended with exit code 137/],
    ['the package does not arrive', 'push-proxmox-watchdog.deb', /No space left.*did not arrive intact/s],
    ['the guests cannot be listed', 'resources', /got timeout.*Cannot get the list of guests/s],
    ['the owner presses Ctrl-C during a step that may fail', 'ctrl-c', /Removing the unfinished container/],
    ['the token cannot be created', 'access', /no quorum!.*token was not created/s],
    ['the token does not arrive', 'push-new-token', /No space left.*token was not created/s],
    ['the first privileges cannot be granted', 'killed-proxmox-watchdog', /137.*did not get its privileges/s],
    ['setup is cancelled', 'declined', /run this script again/],
    ['the last privileges cannot be granted', 'access-after-setup', /no quorum!.*privileges were not granted/s],
  ])('if %s, the installer says so, and the same command then finishes the installation', async (_, fault, says) => {
    have({ faults: [fault] })
    const failed = await acceptDefaults()
    expect(failed.out).toMatch(says)
    expect(failed.status).not.toBe(0)

    have({ faults: [] })
    expect(await acceptDefaults()).toMatchObject({
      status: 0,
      out: expect.stringContaining('installation is complete'),
    })
    expect(readdirSync(join(node, 'guests'))).toEqual(['100'])
    expect(listTokens()).toEqual(['token watchdog@pve!watchdog'])
    expect(read('root-100/restarted-with')).toContain('acl /nodes ProxmoxWatchdogNodes watchdog@pve!watchdog 1\n')
    expect(existsSync(join(node, 'root-100/new-token'))).toBe(false)
  })

  test('a token that was deleted before the second run is created again', async () => {
    install(['--yes', '--package', file])
    have({ access: [] })
    expect((await acceptDefaults()).status).toBe(0)
    expect(listTokens()).toEqual(['token watchdog@pve!watchdog'])
  })

  test('with --yes, the installer grants no privileges to a configured watchdog, and says that they may be missing', () => {
    install(['--yes', '--package', file])
    have({ 'root-100/etc/config.yaml': [], log: [] })
    expect(install(['--yes', '--package', file]).out).toContain('may lack privileges')
    expect(read('log')).not.toMatch(/^pveum (?:acl|role)/m)
  })

  test('the command that finishes an installation can be pasted into the node’s shell', async () => {
    const [command] = /^ {2}pct .*/ms.exec((await converse(['--yes'], [])).out)
    const env = { NODE: node, PATH: `${STAND_INS}:/usr/bin:/bin`, SHELL: '/bin/sh' }
    expect(spawnSync('script', ['-qec', command, '/dev/null'], { env }).status).toBe(0)
    expect(read('root-100/configured')).toContain('--fingerprint 1A:FF')
    expect(existsSync(join(node, 'root-100/new-token'))).toBe(false)
  })

  test.each([
    ['has its configuration', 'root-105/etc/config.yaml'],
    ['runs with another file', 'root-105/drop-in'],
  ])('the upgrade of a watchdog that %s creates no token, and does not run setup', async (_, sign) => {
    mkdirSync(join(node, 'root-105/etc'), { recursive: true })
    have({
      'guests/105': [`node: pve1\n${ours}status: running`],
      [sign]: ['ExecStart=/usr/bin/proxmox-watchdog run --config /srv/a.yaml'],
    })
    expect((await acceptDefaults()).status).toBe(0)
    expect(read('log')).not.toMatch(/^pveum|proxmox-watchdog setup/m)
  })

  test('an upgrade whose package does not arrive does not install the one that an earlier run has left', () => {
    install(['--yes', '--package', file])
    have({ faults: ['apt'] })
    install(['--yes', '--package', build({ version: '0.3.0' })])
    have({ faults: ['push-proxmox-watchdog.deb'] })
    expect(install(['--yes', '--package', build({ version: '0.4.0' })]).status).toBe(1)
    expect(read('root-100/installed')).toBe('0.2.0\n')
  })

  test.each([
    ['configuration', /no host is watched.*pct enter 100/s],
    ['apt', /Version 0\.3\.0 was not installed/],
  ])('an upgrade that fails because of %s says how it has left the watchdog', (fault, says) => {
    install(['--yes', '--package', file])
    have({ faults: [fault] })
    const upgraded = install(['--yes', '--package', build({ version: '0.3.0' })])
    expect(upgraded).toMatchObject({ status: 1, err: expect.stringMatching(says) })
  })

  test('an upgrade that is interrupted in its build gives the container its usual memory back', () => {
    install(['--yes', '--package', file])
    have({ faults: ['ctrl-c-in-build'] })
    expect(install(['--yes']).err).toContain('Interrupted.')
    expect(guest('100')).toMatch(/^memory: 512$/m)
  })
})
