import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { SetupSite } from '../../test/setup/site.ts'
import { ConfigurationDraft } from '../app/setup/draft.ts'
import { appendJournal } from '../lab/world/cluster/journal.ts'

async function connect(options = {}) {
  const site = await SetupSite.open()
  await site.setup('proxmox', { ...site.asRoot(), restartGuests: true, ...options })
  const check = async () => (await run(['uninstall-check', '--config', site.file])).out
  const listCommands = async () => (await check()).match(/(?<=^ {4})pveum .*/gm)
  return { site, check, listCommands }
}

/** Configures SSH for a server that hangs up, so that the node package cannot be inspected. Returns the key's file. */
async function addSshKey(site: SetupSite): Promise<string> {
  const server = createServer((socket) => socket.destroy()).listen(0, site.address())
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const keyFile = join(site.folder, 'key')
  const draft = new ConfigurationDraft(site.text())
  draft.set(['proxmox', 0, 'ssh'], { keyFile, port: server.address().port })
  writeFileSync(site.file, draft.text())
  return keyFile
}

const REMOVE_TOKEN = "pveum user token remove 'watchdog@pve' 'watchdog' && pveum user modify 'watchdog@pve'"
const DELETE_ROLES = ['Guests', 'Ha', 'Nodes', 'View'].map((name) => `pveum role delete ProxmoxWatchdog${name}`)

test('uninstall-check lists the token, then its user, and then the roles', async () => {
  const { listCommands } = await connect()
  expect(await listCommands()).toEqual([REMOVE_TOKEN, "pveum user delete 'watchdog@pve'", ...DELETE_ROLES])
})

test('uninstall-check keeps the user and the roles for another token of that user', async () => {
  const { site, check, listCommands } = await connect()
  site.access.users.get('watchdog@pve').tokens.set('second', { secret: 'theirs', privsep: true })
  expect(await listCommands()).toEqual([REMOVE_TOKEN])
  expect(await check()).toMatch(/Keep the user.*watchdog@pve!second/)
})

test('uninstall-check keeps a role that another user has', async () => {
  const { site, listCommands } = await connect({ tokenId: 'mine@pve!home' })
  site.access.acl.push({ path: '/', type: 'user', ugid: 'admin@pve', roleid: 'ProxmoxWatchdogView', propagate: 1 })
  expect((await listCommands()).slice(1)).toEqual(["pveum user delete 'mine@pve'", ...DELETE_ROLES.slice(0, -1)])
})

test('uninstall-check keeps a role that only a token of another user has', async () => {
  const { site, listCommands } = await connect()
  site.access.users.get('admin@pve').tokens.set('own', { secret: 'theirs', privsep: true })
  site.access.acl.push({ path: '/', type: 'token', ugid: 'admin@pve!own', roleid: 'ProxmoxWatchdogView', propagate: 1 })
  expect((await listCommands()).slice(2)).toEqual(DELETE_ROLES.slice(0, -1))
})

test('uninstall-check deletes a user that logs in with a password only if it has no token', async () => {
  const { site, check } = await connect({ tokenId: 'mine@pve!home' })
  const user = { ...site.access.users.get('mine@pve'), password: 'its password' }
  site.access.users.set('mine@pve', user)
  const file = join(site.folder, 'password')
  writeFileSync(file, user.password, { mode: 0o600 })
  const draft = new ConfigurationDraft(site.text())
  draft.remove(['proxmox', 0, 'token'])
  draft.set(['proxmox', 0, 'login'], { username: 'mine@pve', password: { file } })
  writeFileSync(site.file, draft.text())
  const out = await check()
  expect(out).toMatch(/Keep the user.*mine@pve!home/)
  expect(out).not.toContain('user delete')
  user.tokens.clear()
  expect(await check()).toContain("pveum user delete 'mine@pve'")
})

test.for([
  ['root@pam', 'proxmox-watchdog', true],
  ['anna@pve', 'Anna', true],
  ['root@pam', undefined, false],
] as const)('uninstall-check never deletes the login %s with the comment %s', async ([username, comment, canLogIn]) => {
  const { site, check } = await connect()
  site.access.users.set(username, { comment, password: 'its password', tokens: new Map() })
  site.access.acl.push({ path: '/', type: 'user', ugid: username, roleid: 'ProxmoxWatchdogView', propagate: 1 })
  const draft = new ConfigurationDraft(site.text())
  draft.remove(['proxmox', 0, 'token'])
  const file = site.secret(canLogIn ? 'its password' : 'outdated')
  draft.set(['proxmox', 0, 'login'], { username, password: { file } })
  writeFileSync(site.file, draft.text())
  const out = await check()
  expect(out).toContain(canLogIn ? `pveum acl delete '/' --users '${username}'` : 'could not be read')
  expect(out).not.toContain('user delete')
})

test.for([
  ['anna@pve', 'Anna'],
  ['watchdog@pve', undefined],
])('uninstall-check takes only the watchdog’s roles from %s if a person has made it', async ([user, comment]) => {
  const { site, check } = await connect({ tokenId: `${user}!watchdog` })
  site.access.users.set(user, { ...site.access.users.get(user), comment })
  site.access.acl.push({ path: '/pool', type: 'user', ugid: user, roleid: 'Administrator', propagate: 1 })
  const out = await check()
  expect(out).toContain(`pveum acl delete '/vms' --users '${user}' --roles ProxmoxWatchdogGuests`)
  expect(out).not.toMatch(/user delete|Administrator/)
})

test.for([
  ['is revoked', (site: SetupSite) => site.access.users.get('watchdog@pve').tokens.clear()],
  ['may not read the permissions', (site: SetupSite) => site.access.roles.set('ProxmoxWatchdogView', ['VM.Audit'])],
] as const)('if the token %s, uninstall-check proposes to delete neither a user nor a role', async ([, change]) => {
  const { site, check, listCommands } = await connect()
  change(site)
  expect(await listCommands()).toEqual([REMOVE_TOKEN])
  expect(await check()).toMatch(/could not be read.*revoking-access/)
})

test('uninstall-check names the node package, the SSH key and a Backup Server, even if the key cannot be read', async () => {
  const { site, check } = await connect()
  await addSshKey(site)
  const token = '{ id: "watchdog@pbs!two", secret: { env: TOKEN } }'
  appendFileSync(
    site.file,
    `nodes: { hosts: [pve1] }\npbs: [{ name: vault, url: "https://${site.network}.30", token: ${token} }]\n`,
  )
  const out = await check()
  expect(out).toMatch(/nodes remove --all.*pveum user token remove/s)
  expect(out).toMatch(/SSH key for root.*\n.*Delete the line .* from \/etc\/pve\/priv\/authorized_keys/)
  expect(out).toContain("proxmox-backup-manager user delete-token 'watchdog@pbs' 'two'")
})

test.skipIf(spawnSync('ssh-keygen', ['-?']).error)('the printed command removes only the watchdog’s key', async () => {
  const { site, check } = await connect()
  const keyFile = await addSshKey(site)
  const [own, other] = [keyFile, `${keyFile}-other`].map((file) => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'same-comment', '-f', file])
    return readFileSync(`${file}.pub`, 'utf8')
  })
  const authorized = join(site.folder, 'authorized_keys')
  writeFileSync(authorized, `${other}${own}`)
  const [command = ''] = /sed .*/.exec(await check()) ?? []
  execFileSync('sh', ['-c', command.replace('/etc/pve/priv/authorized_keys', authorized)])
  expect(readFileSync(authorized, 'utf8')).toBe(other)
})

test('without SSH, uninstall-check lists the node package until the journal shows its purge', async () => {
  const { site, check } = await connect({ repairsOn: 'pve1' })
  const { world } = site.lab
  const [cluster] = world.clusters
  const log = (text: string) => appendJournal(world, cluster, cluster.nodes[0], 'proxmox-watchdog-node', text)
  const listed = /As root on pve1:\s+apt purge proxmox-watchdog-node/
  expect(await check()).toMatch(listed)
  log('package: purged')
  expect(await check()).not.toContain('node package')
  log('package: installed')
  expect(await check()).toMatch(listed)
})
