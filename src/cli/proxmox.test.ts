import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { buildAdditiveRoleCommands } from './setup/privileges.ts'

const golden = (name: string) => new URL(`../../test/golden/cli/${name}.txt`, import.meta.url).pathname
const PVEUM = new URL('../../test/fixtures/pve/', import.meta.url).pathname
/** The node, guest and storage privileges that pve-access-control knows (PVE/AccessControl.pm, 7.4, 8.4 and 9.2). */
const ALWAYS =
  'VM.Audit VM.PowerMgmt VM.Migrate VM.Config.HWType VM.Console VM.Backup Sys.Audit Sys.Syslog Sys.Console Sys.Modify Sys.PowerMgmt Datastore.Audit Datastore.Allocate Datastore.AllocateSpace SDN.Audit'
const BEFORE_9 = `${ALWAYS} VM.Monitor`
const FROM_9 = `${ALWAYS} Mapping.Audit VM.GuestAgent.Audit VM.GuestAgent.FileRead VM.GuestAgent.Unrestricted VM.Replicate`
let directory: string
let file: string
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'proxmox-command-'))
  file = join(directory, 'watchdog.yaml')
  writeFileSync(file, 'mode: dry-run\n')
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

describe('proxmox role', () => {
  it.each([
    ['proxmox-role-views', ['--features', 'views']],
    ['proxmox-role-all', ['--features', 'all']],
    [
      'proxmox-role-8',
      ['--features', 'journals,agent,node-watchdog', '--pve', '8', '--user', 'eye@pam', '--token', 't1'],
    ],
  ])('proxmox role prints the commands in the golden file %s', async (name, args) => {
    const { code, out, err } = await run(['proxmox', 'role', ...args])
    expect([code, err]).toEqual([0, ''])
    await expect(out).toMatchFileSnapshot(golden(name))
  })

  it.each([
    ['7', BEFORE_9],
    ['8', `${BEFORE_9} Mapping.Audit`],
    ['9', FROM_9],
  ])(
    'proxmox role for Proxmox VE %s creates everything, and extends a setup with fewer privileges',
    async (pve, privileges) => {
      const state = join(directory, `pveum-${pve}`)
      const shell = async (features: string) => {
        const { out } = await run(['proxmox', 'role', '--pve', pve, '--features', features])
        const env = { PATH: `${PVEUM}:${process.env.PATH}`, PVEUM_STATE: state, PVEUM_PRIVILEGES: ` ${privileges} ` }
        return spawnSync('sh', { input: out, env, encoding: 'utf8' })
      }
      for (const features of ['views,agent,journals,updates', 'views', 'guest-resets,guest-watchdog', 'all', 'all']) {
        expect(await shell(features), features).toMatchObject({ status: 0, stderr: '' })
      }
      const granted = (role: string) => readFileSync(join(state, 'roles', role), 'utf8')
      expect(granted('ProxmoxWatchdogGuests')).toContain('VM.PowerMgmt')
      expect(granted('ProxmoxWatchdogNodes')).toContain('Sys.PowerMgmt')
    },
  )

  it.each([
    ['', undefined],
    ['{"require-expiry":0,"require-privilege-separation":1}', undefined],
    ['{"max-lifetime":"86400","require-expiry":1}', 82_800],
    ['{"max-lifetime":3600}', 1_800],
    ['{"require-expiry":1}', 315_360_000],
  ])('under the token policy "%s", proxmox role creates a token whose lifetime is %s', async (policy, lifetimeS) => {
    const state = mkdtempSync(join(directory, 'policy-'))
    writeFileSync(join(state, 'token-policy'), policy)
    const env = { PATH: `${PVEUM}:${process.env.PATH}`, PVEUM_STATE: state, PVEUM_PRIVILEGES: ` ${FROM_9} ` }
    const printed = (await run(['proxmox', 'role', '--features', 'views'])).out
    const scripts = { watchdog: printed, pasted: buildAdditiveRoleCommands('watchdog@pve!pasted', ['views'], 9) }
    for (const [token, input] of Object.entries(scripts)) {
      const startS = Math.floor(Date.now() / 1000)
      expect(spawnSync('sh', { input, env, encoding: 'utf8' }).stderr).not.toContain('token')
      const expireS = Number(readFileSync(join(state, 'users/watchdog@pve', token), 'utf8'))
      expect(expireS).toBeGreaterThanOrEqual(lifetimeS === undefined ? 0 : startS + lifetimeS)
      expect(expireS).toBeLessThanOrEqual(lifetimeS === undefined ? 0 : Date.now() / 1000 + lifetimeS)
    }
  })

  it.each([
    ['only watches', '', []],
    ['starts failed services', 'recovery: { startFailedServices: true }', ['Sys.Modify']],
  ])('on Proxmox VE 9, a token that %s gets no other privilege to change anything', async (_, more, expected) => {
    const own = join(directory, 'own.yaml')
    const cluster =
      '{ token: { id: "eye@pve!watchdog", secret: { env: TOKEN } }, endpoints: [{ url: "https://127.0.0.1:8006" }] }'
    writeFileSync(own, `proxmox: [${cluster}]\n${more}`)
    const { out } = await run(['proxmox', 'role', '--config', own, '--pve', '9'])
    const granted = new Set([...out.matchAll(/--privs "([^"]*)"/g)].flatMap(([, list = '']) => list.split(',')))
    expect(granted).toContain('Sys.Audit')
    expect([...granted].filter((privilege) => !/\.(?:Audit|Syslog)$/.test(privilege))).toEqual(expected)
  })

  it('proxmox role creates no token for a user that logs in with a password', async () => {
    const { out } = await run(['proxmox', 'role', '--no-token', '--user', 'eye@pam'])
    expect(out).toContain('pveum acl modify / --users eye@pam --roles ProxmoxWatchdogView --propagate 1')
    expect(out).not.toContain('token add')
  })

  it.each([
    [[], "--users eye@pve --tokens 'eye@pve!watchdog-2' "],
    [['--token', 'spare'], "--tokens 'eye@pve!spare' "],
    [['--user', 'other@pve'], "--tokens 'other@pve!watchdog' "],
    [['--no-token'], '--users eye@pve --roles'],
  ])('proxmox role %j takes what the options leave open from the token in use', async (args, grantee) => {
    const replaced = join(directory, 'replaced.yaml')
    const token = '{ id: "eye@pve!watchdog-2", secret: { env: TOKEN } }'
    writeFileSync(replaced, `proxmox: [{ token: ${token}, endpoints: [{ url: "https://127.0.0.1:8006" }] }]`)
    expect((await run(['proxmox', 'role', '--config', replaced, ...args])).out).toContain(grantee)
  })

  it('proxmox role rejects names with shell metacharacters', async () => {
    for (const args of [
      ['--user', 'a@pve;reboot'],
      ['--token', "x'y"],
      ['--features', 'views,powers'],
      ['--pve', 'new'],
    ]) {
      expect(await run(['proxmox', 'role', ...args])).toMatchObject({ code: 64, out: '' })
    }
  })

  it('proxmox role works without a configuration', async () => {
    const { code, out } = await run(['proxmox', 'role', '--config', '/nowhere.yaml'])
    expect(code).toBe(0)
    expect(out).toContain('pveum user token add watchdog@pve watchdog --privsep 1')
  })
})

describe('proxmox check', () => {
  it('proxmox check reports that no cluster is configured', async () => {
    expect(await run(['proxmox', 'check', '--config', file])).toMatchObject({
      code: 78,
      err: expect.stringContaining('No Proxmox cluster is configured'),
    })
  })
})
