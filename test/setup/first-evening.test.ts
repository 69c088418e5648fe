import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MINUTE_MS } from '../../src/core/time.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { DiscordEmulator } from '../../src/lab/servers/channels/discord.ts'
import { LAB_CREDENTIALS } from '../../src/lab/servers/index.ts'
import { singleNodeLab } from '../../src/lab/world/cluster/home-cluster.ts'
import { openLoneNode, openWithService } from './lone-node.ts'
import { CANCEL, ENTER, type Exchange } from './site.ts'

/** test/packages/lxc.test.ts counts these. */
const INSTALLER_ANSWERS = 3
const ONLY_PROXMOX = { skip: 'notifications,page' }
const SAVE: Exchange[] = [
  ['What should the watchdog do', ENTER],
  ['Save these changes', ENTER],
]
const SKIP_SCAN: Exchange = ['Looking for applications', ENTER]
const ACT = 'Allow the watchdog to take action'

test('an owner of one node who accepts every proposal is protected after 14 answers, the installer’s included', async () => {
  const { site, options, client, readAnswers } = await openWithService()
  const listWarnings = async () =>
    (await client.call('audit')).value.findings.filter(({ severity }) => severity !== 'info').map(({ code }) => code)
  const discord = new DiscordEmulator()
  const server = await ChannelServer.open(discord)
  onTestFinished(() => server.stop())
  const first = await site.setup(undefined, { ...options, grantLater: true }, [
    ['What should the watchdog do', ENTER],
    ['Discord webhook', server.url + discord.path],
    ['Did your phone sound', ENTER],
    ['Heartbeat ping URL', ENTER],
    ['Quiet hours', '22:00-07:00'],
    ['Choose a password', 'long enough'],
    ['Repeat the password', 'long enough'],
    ['Save these changes', ENTER],
  ])
  expect(first.output).toContain('listen: 0.0.0.0')
  expect(first.output).not.toContain('Looking for applications')
  const last = await site.setup(undefined, { afterGrant: true }, [
    ['Which applications should ring', ENTER],
    ['Which guests may be restarted', ENTER],
    [ACT, ENTER],
  ])
  const output = first.output + last.output
  expect([first.exit, last.exit], output).toEqual(['ok', 'ok'])
  expect(INSTALLER_ANSWERS + output.match(/^\? /gm).length).toBe(14)
  expect(output).toMatch(/Looking for applications.*another of its applications.*The web page is at \S+\n$/s)
  expect(output).not.toContain('Next:')
  expect(await readAnswers(), output).toMatchObject({ mode: 'act', ringing: { length: 7 }, restarted: [] })
  expect(site.written()).toMatchObject({
    guests: { restart: true, recover: false },
    alerts: { quietHours: { from: '22:00', to: '07:00' } },
    http: { read: 'login' },
  })
  expect(last.output).toMatch(/status --all.*\nIn act mode, the watchdog restarts.*\n\? Allow the watchdog/)
  expect(last.output).not.toMatch(/Nothing restarts|untested|mode: act/)

  // Two warnings end with the heartbeat that this owner has skipped. The lab's token may do everything.
  expect(await listWarnings()).toEqual(['one-channel', 'nobody-outside', 'token-too-strong'])
  rmSync(join(site.folder, 'state', 'test-rings.json'))
  await client.call('testChannels', { body: {} })
  expect(await listWarnings()).toContain('no-drill')
  await client.call('testChannels', { body: { ring: true } })
  expect(await listWarnings()).not.toContain('no-drill')
})

test.for([2, 20])('if the guests booted %i min ago, the last lines name them and say what to do', async (minutes) => {
  const spec = singleNodeLab()
  const clusters = spec.clusters.map((cluster) => ({ ...cluster, initialUptimeMs: minutes * MINUTE_MS }))
  const { site, options } = await openWithService({ ...spec, clusters })
  const { output } = await site.setup(undefined, { ...options, ...ONLY_PROXMOX }, [...SAVE, [ACT, true]])
  const ending = output.split('\n').slice(-6).join('\n')
  expect(ending).toMatch(/setup act.*\n +in an hour, .*hass \(100\).* not watched yet/)
  expect(ending).not.toContain('(110)')
})

test('after a skipped scan, only a person’s `setup act` asks about the applications, and only once', async () => {
  const { site, options, readAnswers } = await openWithService()
  const first = await site.setup(undefined, { ...options, ...ONLY_PROXMOX }, [...SAVE, SKIP_SCAN, [ACT, false]])
  expect(first).toMatchObject({ exit: 'ok', output: expect.stringMatching(/only warn.*only reports.*setup act/s) })
  const left = await site.setup(undefined, { afterGrant: true }, [
    ['Which applications should ring', ENTER],
    ['Which guests may be restarted', CANCEL],
  ])
  expect(left.output).toContain('7 applications would not ring')
  await site.setup('act', { start: false }, [[ACT, false]])
  expect(await readAnswers()).toEqual({ mode: 'dry-run', ringing: [], restarted: [] })
  await site.setup('act', { yes: true }, [])
  expect(await readAnswers()).toEqual({ mode: 'act', ringing: [], restarted: [] })

  await site.setup('act', {}, [
    ['Which applications should ring', ['pve1/qemu/100/8123']],
    ['Which guests may be restarted', ['pve1/qemu/100']],
  ])
  expect(await readAnswers()).toEqual({ mode: 'act', ringing: ['hass (100)'], restarted: ['hass (100)'] })
  expect((await site.setup('act', {}, [])).exit).toBe('ok')
})

test('Ctrl-C during the scan leaves the watchdog running with its secrets, and says how to go on', async () => {
  const { site, options, readAnswers } = await openWithService()
  const script: Exchange[] = [...SAVE, ['Looking for applications', CANCEL]]
  const { exit, output } = await site.setup(undefined, { ...options, ...ONLY_PROXMOX }, script)
  expect([exit, output]).toEqual(['interrupted', expect.stringMatching(/is running, but only reports.*setup act/)])
  expect((await site.check()).ok).toBe(true)
  expect(await readAnswers()).toEqual({ mode: 'dry-run', ringing: [], restarted: [] })
})

test.for([
  ['--yes', { yes: true }, [['What else', ENTER]]],
  ['--no-start', { start: false }, SAVE],
])('a first setup with %s neither waits nor ends the dry-run', async ([, flag, script]) => {
  const { site, options } = await openWithService()
  const flags = { ...options, ...ONLY_PROXMOX, watchApplications: true, ...flag }
  const { exit, output } = await site.setup(undefined, flags, script)
  expect([exit, site.written().mode]).toEqual(['ok', 'dry-run'])
  expect(output).not.toContain('Looking for applications:')
  expect((await site.setup(undefined, { afterGrant: true, ...flag }, [])).exit).toBe('usage')
})

test('with a UPS, the first setup waits for the applications, but does not offer to end the dry-run', async () => {
  const { site, options } = await openWithService({ ...singleNodeLab(), upses: [{ name: 'ups', strips: ['strip'] }] })
  const { address, port } = site.lab.state().upsd
  const { exit, output } = await site.setup(undefined, { ...options, ...ONLY_PROXMOX, ups: `${address}:${port}` }, [
    ['What should the watchdog do', ENTER],
    ['User name for upsd', ENTER],
    ['Use this power failure plan', ENTER],
    ['MAC addresses', ENTER],
    ['Save these changes', ENTER],
    SKIP_SCAN,
  ])
  expect([exit, site.written().mode], output).toEqual(['ok', 'dry-run'])
  expect(output).toMatch(/setup act.*If mains power failed now/s)
})

test('with a power device, the first setup does not offer to end the dry-run', async () => {
  const { site, options } = await openWithService()
  const { address, ports } = site.lab.strip('strip')
  const login = { username: LAB_CREDENTIALS.username, devicePasswordFile: site.secret(LAB_CREDENTIALS.password) }
  const strip = { device: address, port: ports.klap, ...login, outlet: ['pve1=0'], protect: '3', acceptSelfCut: false }
  const { exit, output } = await site.setup(undefined, { ...options, ...ONLY_PROXMOX, ...strip }, [...SAVE, SKIP_SCAN])
  expect([exit, site.written().mode], output).toEqual(['ok', 'dry-run'])
  expect(output).toMatch(/only reports.*setup act/)
})

test('on a single node, each offer can be declined, and --listen keeps the page local', async () => {
  const { site, options } = await openLoneNode()
  const script: Exchange[] = [
    ['What should the watchdog do', ['applications']],
    ['Save these changes', ENTER],
  ]
  const page = { listen: 'local', pagePasswordFile: site.secret('long enough') }
  await site.setup(undefined, { ...options, ...page, skip: 'notifications,power,ups,ssh' }, script)
  expect(site.written()).toMatchObject({
    guests: { restart: false },
    recovery: { startFailedServices: false },
    applications: { discover: true },
    http: { listen: '127.0.0.1' },
  })
})

test('on a single node, a later run of setup page does not open a local page to the network', async () => {
  const { site, options } = await openLoneNode()
  const page = { listen: 'local', pagePasswordFile: site.secret('long enough') }
  await site.setup(undefined, { ...options, ...page, skip: 'notifications,power,ups,ssh', yes: true })
  const { exit, output } = await site.setup('page', {}, [
    ['Login name', ENTER],
    ['Who should be able to reach', ENTER],
  ])
  expect(exit, output).toBe('ok')
  expect(site.written().http.listen).toBe('127.0.0.1')
})
