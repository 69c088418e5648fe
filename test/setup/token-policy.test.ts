import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { LAB_ROOT } from '../../src/lab/servers/index.ts'
import { PveHttpError } from '../../src/lab/servers/pve/http-error.ts'
import { CANCEL, ENTER, SetupSite } from './site.ts'

const [HOUR_S, DAY_S] = [3_600, 86_400]
const USER = 'watchdog@pve'
const tokensOf = (site: SetupSite) => site.access.users.get(USER).tokens
const nowS = () => Math.floor(Date.now() / 1000)

/** Opens a site on which an earlier installation has left its token. */
async function openWithOldToken(): Promise<SetupSite> {
  const site = await SetupSite.open()
  site.access.users.set(USER, { tokens: new Map([['watchdog', { secret: 'old', privsep: true }]]) })
  return site
}

test.each([
  [{ 'max-lifetime': 90 * DAY_S, 'require-privilege-separation': 1 }, 90 * DAY_S - HOUR_S],
  [{ 'max-lifetime': HOUR_S }, HOUR_S / 2],
  [{ 'require-expiry': 1 }, 3_650 * DAY_S],
] as const)('under the token policy %j, setup creates a token that lasts %i s', async (policy, lifetimeS) => {
  const site = await SetupSite.open()
  site.access.tokenPolicy = policy
  const startS = nowS()
  const { exit, output } = await site.setup('proxmox', site.asRoot())
  expect(exit, output).toBe('ok')
  const createdS = tokensOf(site).get('watchdog').expire - lifetimeS
  expect(createdS).toBeGreaterThanOrEqual(startS - 1)
  expect(createdS).toBeLessThanOrEqual(nowS() + 1)
  expect(output).toMatch(/expires on \d{4}-\d\d-\d\d \d\d:\d\d UTC/)
})

test.each([undefined, { 'require-expiry': 0, 'require-privilege-separation': 1 }] as const)(
  'under the token policy %j, setup creates a token that never expires',
  async (policy) => {
    const site = await SetupSite.open()
    site.access.tokenPolicy = policy
    const { exit, output } = await site.setup('proxmox', site.asRoot())
    expect([exit, tokensOf(site).get('watchdog').expire]).toEqual(['ok', 0])
    expect(output).not.toContain('expires')
  },
)

test('setup counts the lifetime of a token by the clock of the node', async () => {
  const site = await SetupSite.open({ proxmox: { getWallClockStartMs: () => Date.now() - 3 * HOUR_S * 1000 } })
  site.access.tokenPolicy = { 'max-lifetime': DAY_S }
  const { exit, output } = await site.setup('proxmox', site.asRoot())
  expect(exit, output).toBe('ok')
})

test('--replace-token replaces a token that has expired', async () => {
  const site = await SetupSite.open()
  await site.setup('proxmox', site.asRoot())
  site.access.tokenPolicy = { 'max-lifetime': DAY_S }
  tokensOf(site).get('watchdog').expire = nowS() - 60
  expect((await site.check()).ok).toBe(false)
  const options = { replaceToken: true, passwordFile: site.secret(LAB_ROOT.password), yes: true }
  expect((await site.setup('proxmox', options)).exit).toBe('ok')
  expect([[...tokensOf(site).keys()], (await site.check()).ok]).toEqual([['watchdog-2'], true])
})

test('--replace-token on a new installation keeps the old token if Proxmox refuses a new one', async () => {
  const site = await openWithOldToken()
  const serve = site.access.serve.bind(site.access)
  site.access.serve = (verb, path, ...rest) => {
    if (verb === 'POST' && path.includes('/token/')) throw new PveHttpError(500, 'generating token failed: no quorum')
    return serve(verb, path, ...rest)
  }
  expect((await site.setup('proxmox', { ...site.asRoot(), replaceToken: true })).exit).toBe('unavailable')
  expect(tokensOf(site).get('watchdog')?.secret).toBe('old')
})

test.each([
  [{ replaceToken: true }, ['watchdog-2']],
  [{ replaceToken: true, tokenId: `${USER}!watchdog` }, ['watchdog-2']],
  [{}, ['watchdog', 'watchdog-2']],
])('a cancelled replacement on a new installation keeps the old token, and %j then leaves %j', async (more, left) => {
  const site = await openWithOldToken()
  const cancelled = await site.setup('proxmox', { ...site.asRoot(), replaceToken: true, yes: undefined }, [
    ['What should the watchdog do', CANCEL],
  ])
  expect([cancelled.exit, tokensOf(site).get('watchdog')?.secret]).toEqual(['interrupted', 'old'])
  expect((await site.setup('proxmox', { ...site.asRoot(), ...more })).exit).toBe('ok')
  expect([...tokensOf(site).keys()]).toEqual(left)
  expect((await site.check()).ok).toBe(true)
})

test('a token that the owner chooses to replace is deleted once its successor is saved', async () => {
  const site = await openWithOldToken()
  expect((await site.setup('proxmox', site.asRoot(), [['already exists', 'replace']])).exit).toBe('ok')
  expect([[...tokensOf(site).keys()], site.written().proxmox[0].token.id]).toEqual([
    ['watchdog-2'],
    `${USER}!watchdog-2`,
  ])
})

test('a token is kept if the step that has replaced it is then skipped', async () => {
  const site = await SetupSite.open()
  await site.setup('proxmox', site.asRoot())
  const written = site.written()
  const [first] = written.proxmox
  const unreachable = { ...first, cluster: 'other', endpoints: [{ url: `https://${site.address()}:1` }] }
  const hosts = [
    ...written.hosts.map((host) => ({ ...host, cluster: first.cluster })),
    { name: 'other1', address: `${site.network}.250`, cluster: 'other' },
  ]
  writeFileSync(site.file, stringify({ ...written, hosts, proxmox: [first, unreachable] }))
  tokensOf(site).get('watchdog').expire = nowS() - 60
  await site.setup('proxmox', { ...site.asRoot(), address: undefined }, [
    ['Address of one Proxmox node', site.address()],
    ['already exists', 'replace'],
    ['Address of one Proxmox node', ENTER],
  ])
  expect(site.written().proxmox[0].token.id).toBe(`${USER}!watchdog`)
  expect([...tokensOf(site).keys()]).toEqual(['watchdog', 'watchdog-2'])
})
