import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { ConfigurationDraft } from '../../src/app/setup/draft.ts'
import type { Path } from '../../src/config/path.ts'
import type { Change } from '../../src/core/state/types.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { DiscordEmulator } from '../../src/lab/servers/channels/discord.ts'
import { LAB_CREDENTIALS, LAB_ROOT } from '../../src/lab/servers/index.ts'
import { openBreadcrumbFolder } from '../../src/store/breadcrumbs.ts'
import { openOrFail, samplePowerOperation, timestampAt } from '../support/store/samples.ts'
import { CANCEL, ENTER, SetupSite } from './site.ts'

const OLD_STRIP = { name: 'old', driver: 'tasmota', address: '127.0.0.9' }
const OLD_UPS = { name: 'old', server: '127.0.0.9', upsName: 'ups' }
const WEBHOOK = { type: 'webhook', url: { env: 'WEBHOOK' } }
const names = (entries: { name: string }[]) => entries.map(({ name }) => name)
const tokenNames = (site: SetupSite) => [...site.access.users.get('watchdog@pve').tokens.keys()]

/** Sets up a cluster, and then edits the configuration by hand. */
async function connected(...edits: [Path, unknown][]): Promise<SetupSite> {
  const site = await SetupSite.open()
  expect((await site.setup('proxmox', site.asRoot())).exit).toBe('ok')
  const draft = new ConfigurationDraft(site.text())
  for (const [path, value] of edits) draft.set(path, value)
  writeFileSync(site.file, draft.text())
  return site
}

describe('--replace-token', () => {
  const replacing = (site: SetupSite) => ({ replaceToken: true, passwordFile: site.secret(LAB_ROOT.password) })

  test('the old token works until the new one is saved, and a cancelled run is continued', async () => {
    const site = await connected()
    const first = await site.setup('proxmox', replacing(site), [['Save these changes', CANCEL]])
    expect(first.exit).toBe('interrupted')
    expect(tokenNames(site)).toEqual(['watchdog', 'watchdog-2'])
    expect((await site.check()).ok).toBe(true)
    expect((await site.setup('proxmox', { ...replacing(site), yes: true })).exit).toBe('ok')
    expect(tokenNames(site)).toEqual(['watchdog-2'])
    expect(site.access.acl.filter(({ ugid }) => ugid === 'watchdog@pve!watchdog')).toEqual([])
    expect((await site.check()).ok).toBe(true)
  })

  test('older tokens of the same name are kept, and named with the commands that delete them', async () => {
    const site = await connected()
    const { tokens } = site.access.users.get('watchdog@pve')
    for (const name of ['watchdog-5', 'grafana']) tokens.set(name, { secret: 'theirs', privsep: true })
    const { exit, output } = await site.setup('proxmox', { ...replacing(site), yes: true })
    expect([exit, tokenNames(site)]).toEqual(['ok', ['watchdog-5', 'grafana', 'watchdog-2']])
    expect(output.match(/token remove \S+ \S+/g)).toEqual(["token remove 'watchdog@pve' 'watchdog-5'"])
  })

  test('an owner who has a heartbeat is not told to set one up', async () => {
    const site = await connected([['heartbeats'], [{ name: 'outside', type: 'healthchecks', url: { env: 'URL' } }]])
    site.environment = { machine: { ownAddresses: [site.address()] }, networks: [] }
    const { output } = await site.setup('proxmox', replacing(site), [['Save these changes', ENTER]])
    expect(output).toContain('The watchdog runs on pve1')
    expect(output).not.toContain('Set up a heartbeat')
  })

  test('a deleted token is replaced without asking for an address', async () => {
    const site = await connected()
    site.access.users.get('watchdog@pve').tokens.clear()
    expect((await site.setup('proxmox', { ...replacing(site), yes: true })).exit).toBe('ok')
    expect((await site.check()).ok).toBe(true)
  })

  test('the token that is in use does not count as a new one', async () => {
    const site = await connected()
    const tokenFile = site.written().proxmox[0].token.secret.file
    expect((await site.setup('proxmox', { replaceToken: true, tokenFile, yes: true })).exit).toBe('usage')
  })
})

test('the review lists Sys.Console before it is granted', async () => {
  const site = await connected()
  const { upsd } = site.lab.state()
  const options = { ups: `${upsd.address}:${upsd.port}`, passwordFile: site.secret(LAB_ROOT.password) }
  const { exit, output } = await site.setup('ups', options)
  expect(exit).toBe('usage')
  expect(output).toMatch(/\/ only: .*Sys\.Console/)
})

describe('a power device', () => {
  const withOldStrip = () =>
    connected([['powerDevices'], [OLD_STRIP]], [['hosts', 0, 'power'], [{ device: 'old', outlet: 1 }]])

  test.each([{ replace: 'old' }, { outletRole: 'replace' }])('is gone after %o', async (option) => {
    const site = await withOldStrip()
    const strip = site.lab.strip('strip')
    const { exit, output } = await site.setup('power', {
      ...option,
      device: `${strip.address}:${strip.ports.klap}`,
      username: LAB_CREDENTIALS.username,
      devicePasswordFile: site.secret(LAB_CREDENTIALS.password),
      outlet: ['pve1=0'],
      yes: true,
    })
    expect(exit, output).toBe('ok')
    expect(names(site.written().powerDevices)).toEqual(['strip'])
    expect(site.written().hosts[0].power).toEqual([{ device: 'strip', outlet: 0 }])
    expect(output).toContain('outlets verify pve1')
  })

  test('leaves its host to the fallback when it is removed', async () => {
    const site = await connected(
      [['powerDevices'], [OLD_STRIP, { ...OLD_STRIP, name: 'other', address: '127.0.0.8' }]],
      [['hosts', 0, 'power'], [{ device: 'old', outlet: 1 }]],
      [['hosts', 0, 'fallback'], [{ device: 'other', outlet: 1 }]],
    )
    expect((await site.setup('power', { remove: 'old', yes: true })).exit).toBe('ok')
    expect(site.written().hosts[0].power).toEqual([{ device: 'other', outlet: 1 }])
    expect(site.written().hosts[0].fallback).toBeUndefined()
  })

  test.each([
    ['power', 'old'],
    ['proxmox', 'pve1'],
  ] as const)('keeps setup %s from removing %s once an outlet is off', async (step, remove) => {
    const site = await withOldStrip()
    const before = site.text()
    const turnOff = () => {
      const times = { offAtWallMs: 0, offAtMonoMs: 0, holdMs: 10_000, bootId: 'boot' }
      const outlet = { operation: 'i-a-1', target: 'pve1', device: 'old', outlet: '1', reason: 'down' }
      mkdirSync(join(site.folder, 'state'), { recursive: true })
      openBreadcrumbFolder(join(site.folder, 'state')).put({ ...outlet, ...times })
      return true
    }
    const { exit, output } = await site.setup(step, { remove }, [['Save these changes', turnOff]])
    expect([exit, site.text()]).toEqual(['no', before])
    expect(output).toContain('has turned off old/1')
  })

  const offOnPurpose = { request: 'c1', target: 'pve1', by: 'anna', at: timestampAt(0) }
  const outlets = [{ ref: { device: 'old', outlet: '1' }, step: 'planned', attempts: 0 }] as const
  test.each<Change>([
    { collection: 'outlets', key: 'old/1', value: { key: 'old/1', offOnPurpose } },
    { collection: 'operations', key: samplePowerOperation.id, value: { ...samplePowerOperation, outlets } },
  ])('is not removed while the stored $collection hold one of its outlets', async (change) => {
    const site = await withOldStrip()
    const store = openOrFail(join(site.folder, 'state'))
    expect(store.commit([change], []).ok).toBe(true)
    store.close()
    const before = site.text()
    const { exit, output } = await site.setup('power', { remove: 'old', yes: true })
    expect([exit, site.text()]).toEqual(['no', before])
    expect(output).toContain('has turned off old/1')
  })

  test('is not removed while the state is unreadable', async () => {
    const site = await withOldStrip()
    mkdirSync(join(site.folder, 'state'), { recursive: true })
    writeFileSync(join(site.folder, 'state/state.sqlite'), 'damaged')
    expect((await site.setup('power', { remove: 'old', yes: true })).exit).toBe('state')
  })
})

test('a UPS hands its hosts to its replacement, and the plan goes with the last UPS', async () => {
  const site = await connected([['ups'], { units: [OLD_UPS], hosts: [{ host: 'pve1', units: ['old'] }] }])
  const { upsd } = site.lab.state()
  const options = { replace: 'old', ups: `${upsd.address}:${upsd.port}`, grantLater: true, yes: true }
  expect((await site.setup('ups', options)).exit).toBe('ok')
  const [unit, other] = names(site.written().ups.units)
  expect([site.written().ups.hosts[0], other]).toEqual([{ host: 'pve1', units: [unit] }, undefined])
  expect((await site.setup('ups', { remove: unit, yes: true })).exit).toBe('ok')
  expect(site.written().ups).toBeUndefined()
})

test('a channel hands its receivers and the report to its replacement, and no receiver is left empty', async () => {
  const site = await connected(
    [['channels'], ['old', 'other'].map((name) => ({ name, ...WEBHOOK }))],
    [['alerts'], { receivers: [{ name: 'me', chain: [['old'], 'other'] }] }],
    [['report'], { weekly: true, channel: 'old' }],
  )
  const discord = new DiscordEmulator()
  const server = await ChannelServer.open(discord)
  onTestFinished(() => server.stop())
  const channelFile = site.secret(server.url + discord.path)
  expect((await site.setup('notifications', { replace: 'old', channelFile, yes: true })).exit).toBe('ok')
  expect((await site.setup('notifications', { remove: 'other', yes: true })).exit).toBe('ok')
  expect(site.written()).toMatchObject({
    channels: [{ name: 'discord' }],
    alerts: { receivers: [{ chain: [['discord']] }] },
    report: { channel: 'discord' },
  })
  expect((await site.setup('notifications', { remove: 'discord', yes: true })).output).toContain('the only channel')
})

test('a channel of the same service takes the old one’s name, and a secret that is still in use is not called unused', async () => {
  const site = await connected()
  const addDiscord = async (options) => {
    const discord = new DiscordEmulator()
    const server = await ChannelServer.open(discord)
    onTestFinished(() => server.stop())
    return site.setup('notifications', { ...options, channelFile: site.secret(server.url + discord.path), yes: true })
  }
  await addDiscord({})
  const [old] = site.written().channels
  const draft = new ConfigurationDraft(site.text())
  draft.set(['report', 'channel'], 'discord')
  const { file } = old.webhook ?? old.url
  draft.append(['heartbeats'], { name: 'beat', type: 'url', url: { file: relative(dirname(site.file), file) } })
  writeFileSync(site.file, draft.text())

  expect((await addDiscord({ replace: 'discord' })).output).not.toContain('no longer uses')
  expect(site.written()).toMatchObject({ channels: [{ name: 'discord' }], report: { channel: 'discord' } })
  expect(site.written().channels).not.toEqual([old])
  expect((await site.setup('notifications', { remove: 'beat', yes: true })).output).toContain(`no longer uses ${file}.`)
})

test('a node is removed with its endpoint, and a new node takes the place of an old one', async () => {
  const site = await connected(
    [['powerDevices'], [OLD_STRIP]],
    [['hosts', 4], { name: 'pve9', address: '127.0.0.7', cluster: 'lab', power: [{ device: 'old', outlet: 1 }] }],
    [['ups'], { units: [OLD_UPS], hosts: [{ host: 'pve9', units: ['old'], mac: 'bc:24:11:00:00:01' }] }],
    [['ups', 'primary'], ['pve9']],
    [['nodes'], { hosts: ['pve9'], actInDryRun: ['pve9'] }],
  )
  expect((await site.setup('proxmox', { remove: 'pve4', grantLater: true, yes: true })).exit).toBe('ok')
  expect(site.text()).not.toContain('pve4')
  const options = { replace: 'pve9', grantLater: true, yes: true }
  expect((await site.setup('proxmox', options, [['the same outlets', true]])).exit).toBe('ok')
  expect(site.text()).not.toMatch(/pve9|bc:24/)
  expect(site.written().hosts[3]).toMatchObject({ name: 'pve4', power: [{ device: 'old', outlet: 1 }] })
  expect(site.written().ups).toMatchObject({ hosts: [{ host: 'pve4' }], primary: ['pve4'] })
  // Only the old machine had the node package, and there is no SSH to install it on the new one.
  expect(site.written().nodes).toBeUndefined()
})

test('an unknown name, or a step that removes nothing, is a usage error', async () => {
  const site = await connected()
  for (const step of [undefined, 'page', 'power', 'ups', 'notifications', 'proxmox'] as const) {
    for (const option of ['remove', 'replace'])
      expect((await site.setup(step, { [option]: 'typo', yes: true })).exit).toBe('usage')
  }
  expect((await site.setup('pbs', { replaceToken: true })).output).toContain('setup proxmox --replace-token')
})
