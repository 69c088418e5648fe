import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { listAccounts } from '../../src/app/access/manage-accounts.ts'
import { ConfigurationDraft } from '../../src/app/setup/draft.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import type { SetupOptions } from '../../src/cli/setup/options.ts'
import { generateTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { type ChannelEmulator, ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { DiscordEmulator } from '../../src/lab/servers/channels/discord.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { LAB_CREDENTIALS, LAB_ROOT, LAB_UPSD_USER, type LabOptions } from '../../src/lab/servers/index.ts'
import { STRIP_KINDS } from '../../src/lab/servers/switches/kinds.ts'
import { InProcess } from '../e2e/site/in-process.ts'
import { HealthchecksEmulator } from '../support/emulators/heartbeats/healthchecks.ts'
import { CANCEL, ENTER, type Exchange, SetupSite } from './site.ts'

const WRITE: Exchange = ['Save these changes', ENTER]

async function connected(options?: Partial<LabOptions>): Promise<SetupSite> {
  const site = await SetupSite.open(options)
  expect((await site.setup('proxmox', site.asRoot())).exit).toBe('ok')
  return site
}

async function serve(emulator: ChannelEmulator): Promise<string> {
  const server = await ChannelServer.open(emulator)
  onTestFinished(() => server.stop())
  return server.url
}

describe('setup notifications', () => {
  test('a channel is kept only if its test message arrived, and the heartbeat is tried at once', async () => {
    const site = await connected()
    const [discord, ntfy] = [new DiscordEmulator(), new NtfyEmulator()]
    const healthchecks = new HealthchecksEmulator({
      pingKey: '',
      maxBodyBytes: 100,
      returnsOkOnError: true,
      nowMs: Date.now,
    })
    const check = healthchecks.addCheck('01234567-89ab-cdef-0123-456789abcdef', 'watchdog')
    const [webhook, pings] = [(await serve(discord)) + discord.path, `${await serve(healthchecks)}/ping/`]
    const { exit, output } = await site.setup('notifications', {}, [
      ['Discord webhook', `${webhook}x`],
      ['What next', 'edit'],
      ['Discord webhook', `${await serve(ntfy)}/${generateTopic()}`],
      ['Which service', 'ntfy'],
      ['Did your phone sound', 'lost'],
      ['What next', 'other'],
      ['Discord webhook', webhook],
      ['Did your phone sound', ENTER],
      ['Heartbeat ping URL', pings + check.uuid.replace('0', 'f')],
      ['Heartbeat ping URL', pings + check.uuid],
      ['Quiet hours', ENTER],
      WRITE,
    ])
    expect(exit).toBe('ok')
    expect([discord.messages.length, ntfy.messages.length, check.status]).toEqual([1, 1, 'up'])
    expect(output).toMatch(/test message was not accepted.*heartbeat was not accepted/s)
    const { channels, heartbeats, report, alerts } = site.written()
    expect(alerts).toEqual({ ring: 'when-needed' })
    expect(output).toContain('A failure rings only if it needs you')
    expect(report).toEqual({ weekly: true })
    expect([channels, heartbeats]).toMatchObject([[{ type: 'discord' }], [{ type: 'healthchecks' }]])
    expect(readFileSync(channels[0].webhook.file, 'utf8')).toBe(`${webhook}\n`)
    expect(Object.keys(site.files()).filter((name) => /url|topic/.test(name))).toHaveLength(2)
    for (const secret of [discord.path, check.uuid, 'my-topic']) expect(output + site.text()).not.toContain(secret)

    const files = site.files()
    expect((await site.setup('notifications', { channelFile: site.secret(webhook), yes: true })).exit).toBe('ok')
    expect(site.files()).toEqual(files)
  })

  test('a site with a channel is not asked when to ring, and gets no such setting', async () => {
    const site = await connected()
    const draft = new ConfigurationDraft(site.text())
    draft.set(['channels'], [{ name: 'phone', type: 'ntfy', server: await serve(new NtfyEmulator()), topic: 'lab' }])
    writeFileSync(site.file, draft.text())
    const addNothing: Exchange[] = [
      ['Discord webhook', ENTER],
      ['Another channel', 'none'],
      ['Heartbeat ping URL', ENTER],
    ]
    expect((await site.setup('notifications', { yes: true })).exit).toBe('ok')
    expect((await site.setup('notifications', { yes: true }, addNothing)).exit).toBe('ok')
    expect(
      (
        await site.setup('notifications', {}, [
          ...addNothing,
          ['test ring', ENTER],
          ['Which buttons', ENTER],
          ['Quiet hours', ENTER],
        ])
      ).exit,
    ).toBe('ok')
    expect(site.written().alerts).toBeUndefined()
  })
})

describe('setup power', () => {
  const strip = (site: SetupSite): Exchange[] => [
    ['Address of the strip', `${site.lab.strip('strip').address}:${site.lab.strip('strip').ports.klap}`],
    ['What kind', 'kasa'],
    ['TP-Link account', LAB_CREDENTIALS.username],
    ['Password for', LAB_CREDENTIALS.password],
  ]
  const outlets = (site: SetupSite) =>
    site.written().hosts.map((host: { power?: [{ outlet: number }] }) => host.power?.[0]?.outlet)

  test('outlets named after hosts are proposed, and others in use are protected', async () => {
    const site = await connected()
    const script: Exchange[] = [...strip(site), ['plugged into', ENTER], ['never be switched', ENTER], WRITE]
    const { output } = await site.setup('power', {}, script)
    expect(output).toMatch(/4 +Plug 5 +nas +on +[\d.]+ W\n/)
    expect(output).toContain('power on after AC loss')
    expect(outlets(site)).toEqual([0, 1, 2, 5])
    expect(site.written().powerDevices).toMatchObject([{ outlets: [{ outlet: 4, label: 'nas', protected: true }] }])

    const swap: Exchange[] = [
      ['powers pve1', '1'],
      ['powers pve2', '0'],
      ['powers pve3', ENTER],
      ['powers pve4', ENTER],
    ]
    await site.setup('power', {}, [
      ['Which power device', ENTER],
      ['plugged into', false],
      ...swap,
      ['never be switched', ENTER],
      WRITE,
    ])
    expect(outlets(site)).toEqual([1, 0, 2, 5])
    expect(site.written().powerDevices).toHaveLength(1)

    // The owner's mapping is proposed again in spite of the names, and a host can be taken off the strip.
    const drop = ['pve1', 'pve2', 'pve3'].map((host): Exchange => [`powers ${host}`, ENTER])
    await site.setup('power', {}, [
      ['Which power device', ENTER],
      ['plugged into', false],
      ...drop,
      ['powers pve4', '(none)'],
      ['never be switched', ENTER],
      ['another power device', ENTER],
      WRITE,
    ])
    expect(outlets(site)).toEqual([1, 0, 2, undefined])

    // Its outlet is now protected, and stays so unless the owner says otherwise.
    const assign: Exchange[] = [
      ['Which power device', ENTER],
      ['plugged into', ENTER],
    ]
    await site.setup('power', {}, [
      ...assign,
      ['Remove the protection', ENTER],
      ['never be switched', ENTER],
      ...assign,
      ['Remove the protection', true],
      ['never be switched', ENTER],
      WRITE,
    ])
    expect(outlets(site)).toEqual([1, 0, 2, 5])
    expect(site.written().powerDevices[0].outlets).toEqual([
      { outlet: 4, label: 'nas', protected: true },
      { outlet: 5, label: 'pve4' },
    ])
  })

  test('a strip that is found on the network needs no address, and a second device can be the fallback', async () => {
    const site = await connected()
    const { address } = site.lab.strip('strip')
    const network = {
      bindAddress: '127.0.0.1',
      broadcastAddress: address,
      mdns: { address, port: 5353 },
      waitMs: 1_000,
    }
    site.environment = { machine: {}, networks: [network] }
    const other = `powerDevices: [{ name: old, driver: tasmota, address: ${site.network}.99 }]\n`
    writeFileSync(
      site.file,
      site.text().replace('- { name: pve1,', '- { name: pve1, power: [{ device: old, outlet: 1 }],') + other,
    )
    await site.setup('power', {}, [
      ['Which power device', ''],
      ['search the network', ENTER],
      ['Which one', ENTER],
      ...strip(site).slice(2),
      ['plugged into', ENTER],
      ['pve1 is already powered by old', 'fallback'],
      ['never be switched', ENTER],
      WRITE,
    ])
    expect(site.written().hosts[0]).toMatchObject({
      power: [{ device: 'old' }],
      fallback: [{ device: 'strip', outlet: 0 }],
    })
  })

  test('a script cannot give a host a protected, shared or unknown outlet, nor accept a proposal unseen', async () => {
    const site = await connected()
    const { address, ports } = site.lab.strip('strip')
    const login = { username: LAB_CREDENTIALS.username, devicePasswordFile: site.secret(LAB_CREDENTIALS.password) }
    const options = { device: address, port: ports.klap, ...login }
    expect((await site.setup('power', options)).output).toContain('--outlet HOST=OUTLET')
    expect((await site.setup('power', { ...options, outlet: ['pve1=0'], protect: '3,4', yes: true })).exit).toBe('ok')
    const files = site.files()
    for (const outlet of [['pve2=4'], ['pve2=9'], ['pve9=1'], ['pve2=1', 'pve3=1']]) {
      expect((await site.setup('power', { ...options, outlet, yes: true })).exit).not.toBe('ok')
    }
    expect(site.files()).toEqual(files)
  })

  test.each(['shelly', 'tasmota', 'home-assistant'])('a device of the kind %s is set up from flags', async (driver) => {
    const site = await connected(STRIP_KINDS.get(driver)!.options)
    const server = site.lab.switchServer('strip')!
    const outlet = driver === 'home-assistant' ? undefined : [`pve2=${server.outletName(1)}`]
    const devicePasswordFile = site.secret(LAB_CREDENTIALS.password)
    const options = {
      device: `${server.address}:${server.port}`,
      driver,
      devicePasswordFile,
      outlet,
      protect: '',
      yes: true,
    }
    expect(await site.setup('power', options)).toMatchObject({ exit: 'ok' })
    expect(site.written().hosts[1].power).toHaveLength(1)
    const files = site.files()
    expect(await site.setup('power', options)).toMatchObject({ exit: 'ok' })
    expect(site.files()).toEqual(files)
    expect(site.text()).not.toContain('env:')

    // The saved login is enough to give another host an outlet.
    const next = driver === 'home-assistant' ? site.written().powerDevices[2].entity : server.outletName(2)
    const [text, device] = [site.text(), site.written().powerDevices[0].name]
    const draft = new ConfigurationDraft(text)
    draft.remove(['hosts', 2, 'power'])
    if (driver === 'home-assistant') draft.remove(['powerDevices', 2])
    if (driver === 'home-assistant') draft.set(['powerDevices', 1, 'powerSensor'], 'sensor.chosen_by_hand')
    writeFileSync(site.file, draft.text())
    expect(await site.setup('power', { device, outlet: [`pve3=${next}`], protect: '', yes: true })).toMatchObject({
      exit: 'ok',
    })
    const added = site
      .written()
      .powerDevices.find(({ name }: { name: string }) => name === site.written().hosts[2].power[0].device)
    expect(added).toMatchObject(driver === 'home-assistant' ? { entity: next } : { name: device })
    const untouched = draft.entries(['powerDevices'])
    expect(site.written().powerDevices.slice(0, 2)).toEqual(untouched.slice(0, 2))
  })
})

describe('setup ups', () => {
  test('a UPS gets its hosts and stages, and the token gets the privileges to shut them down', async () => {
    const site = await connected()
    const { address, port } = site.lab.state().upsd!
    site.environment = {
      ...site.environment,
      readMacAddresses: () => new Map([[site.address('pve2'), 'bc:24:11:00:00:02']]),
    }
    const unit = (password: string): Exchange[] => [
      ['NUT server', `${address}:${port}`],
      ['User name for upsd', LAB_UPSD_USER.username],
      ['Password for', password],
    ]
    const { exit, output } = await site.setup('ups', {}, [
      ...unit('wrong'),
      ...unit(LAB_UPSD_USER.password),
      ['Use this power failure plan', false],
      ['Which hosts', ENTER],
      ['When should the hosts shut down', 'clock'],
      ['shut down last', 'pve2'],
      ['Time on battery', '2m, 10m'],
      ['MAC addresses', 'pve9=bc:24:11:00:00:09'],
      ['MAC addresses', ENTER],
      WRITE,
      ['cannot grant itself', 'commands'],
      ['when you have run them', ENTER],
      ['cannot grant itself', 'login'],
      ['Administrator', ENTER],
      ['Password for root@pam', LAB_ROOT.password],
    ])
    expect(exit).toBe('ok')
    expect(output).toContain('Stage secondaries, when a third of the battery is used')
    expect(output).toContain('Stage secondaries, after 2 min: pve1, pve3 and pve4 shut down.')
    expect(site.written().ups.hosts.map(({ mac }: { mac?: string }) => mac)).toEqual([
      undefined,
      'bc:24:11:00:00:02',
      undefined,
      undefined,
    ])
    expect(output).toMatch(/pveum role add ProxmoxWatchdogNodes .*Sys\.PowerMgmt.*still missing/s)
    expect(site.written().ups.stages).toMatchObject([{ after: '2m' }, { after: '10m', hosts: ['pve2'] }])
    const { ok, features } = await site.check()
    expect([ok, features.find(({ feature }) => feature === 'power')]).toMatchObject([
      true,
      { wanted: true, missing: [] },
    ])
  })

  test('a new node is added with the saved server and login, which is asked for only if it stops working', async () => {
    const site = await connected()
    const { address, port } = site.lab.state().upsd!
    const login = { upsUser: LAB_UPSD_USER.username, upsPasswordFile: site.secret(LAB_UPSD_USER.password) }
    await site.setup('ups', { ups: `${address}:${port}`, ...login, upsHosts: 'pve1', grantLater: true, yes: true })
    const rest: Exchange[] = [
      ['When should the hosts shut down', ENTER],
      ['Use this power failure plan', ENTER],
      ['MAC addresses', ENTER],
    ]
    await site.setup('ups', { grantLater: true }, [['NUT server', ENTER], ...rest, WRITE])
    const { units, hosts } = site.written().ups
    expect([units.length, hosts.length]).toEqual([1, 4])
    writeFileSync(units[0].login.password.file, 'outdated')
    const { output } = await site.setup('ups', {}, [
      ['NUT server', ENTER],
      ['User name for upsd', CANCEL],
    ])
    expect(output).toContain('The saved login does not work')
  })

  test('a first plan keeps the watchdog up, and one with written stages changes only if the owner agrees', async () => {
    const site = await connected()
    const { address, port } = site.lab.state().upsd!
    const script = { ups: `${address}:${port}`, grantLater: true, yes: true }
    const { output } = await site.setup('ups', script)
    expect(site.written().ups.stayUp).toBe(true)
    expect(output).toMatch(
      /POWERDOWNFLAG.*HOSTSYNC line that `proxmox-watchdog ups plan.*give the watchdog a upsd user/s,
    )
    expect(output).not.toMatch(/HOSTSYNC \d/)

    const forgetChoice = () => writeFileSync(site.file, readFileSync(site.file, 'utf8').replace(/^ +stayUp: .*\n/m, ''))
    forgetChoice()
    await site.setup('ups', { ...script, upsAfter: '2m,4m' })
    expect(site.written().ups).toMatchObject({ stayUp: true, stages: [{ after: '2m' }, { after: '4m' }] })

    forgetChoice()
    await site.setup('ups', script)
    expect(site.written().ups.stayUp).toBeUndefined()
    await site.setup('ups', { ...script, upsStayUp: true })
    expect(site.written().ups.stayUp).toBe(true)

    forgetChoice()
    await site.setup('ups', { grantLater: true }, [
      ['NUT server', ENTER],
      ['User name for upsd', ENTER],
      ['up until the battery is low', ENTER],
      ['When should the hosts shut down', ENTER],
      ['Use this power failure plan', ENTER],
      ['MAC addresses', ENTER],
      WRITE,
    ])
    expect(site.written().ups.stayUp).toBe(true)
  })

  test('a first plan goes by the battery, and an existing one keeps its timing until the owner chooses', async () => {
    const site = await connected()
    const { address, port } = site.lab.state().upsd!
    const run = async (options: object) => {
      const { exit } = await site.setup('ups', { ups: `${address}:${port}`, grantLater: true, yes: true, ...options })
      const { timing, stableForWhenCharged } = site.written().ups
      return [exit === 'usage', timing, stableForWhenCharged]
    }
    expect(await run({})).toEqual([false, 'battery', '1m'])
    expect(await run({ upsTiming: 'sundial' })).toEqual([true, 'battery', '1m'])
    expect(await run({ upsTiming: 'clock' })).toEqual([false, 'clock', undefined])
    writeFileSync(site.file, readFileSync(site.file, 'utf8').replace(/^ +timing: .*\n/m, ''))
    expect(await run({})).toEqual([false, undefined, undefined])
    expect(await run({ upsTiming: 'battery' })).toEqual([false, 'battery', '1m'])
    expect(await run({ upsAfter: '2m,4m' })).toEqual([false, 'clock', undefined])
  })
})

describe('setup page', () => {
  test('the page is opened to the network only together with a login', async () => {
    const site = await connected()
    expect((await site.setup('page', { listen: 'network', yes: true })).exit).toBe('usage')
    const { output } = await site.setup('page', {}, [
      ['Choose a password', 'short'],
      ['Choose a password', 'long enough'],
      ['Repeat', 'long enough'],
      ['Who should be able to reach', 'network'],
      WRITE,
    ])
    expect(output).toMatch(/must have 8 to.*The web page will be at http:/s)
    expect(site.written().http).toMatchObject({ listen: '0.0.0.0', read: 'login' })
    expect(listAccounts(join(site.folder, 'state'), 'user')).toMatchObject({
      value: [{ name: 'admin', role: 'operator' }],
    })
  })

  test('http.url follows the address and port of the page, unless the owner chose another', async () => {
    const site = await connected()
    site.environment = { ...site.environment, machine: { ownAddresses: ['fe80::1', '192.0.2.7'] } }
    const change = async (options: SetupOptions) => {
      expect((await site.setup('page', { ...options, yes: true })).exit).toBe('ok')
      return site.written().http.url
    }
    expect(await change({ listen: 'network', pagePort: 8001, pagePasswordFile: site.secret('long enough') })).toBe(
      'http://192.0.2.7:8001',
    )
    expect(await change({ pagePort: 8002 })).toBe('http://192.0.2.7:8002')
    expect(await change({ listen: 'local' })).toBeUndefined()
    expect(await change({ pageUrl: 'https://watchdog.example.org' })).toBe('https://watchdog.example.org')
    expect(await change({ listen: 'network', pagePort: 8003 })).toBe('https://watchdog.example.org')
  })

  test('http.url is only suggested where it would lock out a local script', async () => {
    const site = await SetupSite.open()
    writeFileSync(
      site.file,
      'stateDirectory: state\nhttp: { listen: 192.0.2.7 }\nhosts: [{ name: a, address: 127.0.0.2 }]\n',
    )
    const { output } = await site.setup('page', { pagePasswordFile: site.secret('long enough'), yes: true })
    expect([site.written().http.url, output]).toEqual([
      undefined,
      expect.stringContaining('--page-url http://192.0.2.7:8000'),
    ])
  })
})

test('a failure after the file was written does not claim that nothing has changed', async () => {
  const site = await SetupSite.open()
  writeFileSync(site.file, 'stateDirectory: config.yaml/state\nhosts: [{ name: nas, address: 127.0.0.2 }]\n')
  const options = { pagePasswordFile: site.secret('long enough'), pagePort: 8123, yes: true }
  const { exit, output } = await site.setup('page', options)
  expect([exit, site.written().http.port]).toEqual(['cannotCreate', 8123])
  expect(output).toMatch(/Could not access.*has already been saved/s)
})

describe('with a running watchdog', () => {
  async function running() {
    const site = await SetupSite.open()
    const host = `{ name: pve1, address: ${site.address()}, probes: [https] }`
    writeFileSync(site.file, `stateDirectory: state\nhttp: { listen: ${site.network}.200 }\nhosts: [${host}]\n`)
    const watchdog = await InProcess.start({ configurationFile: site.file }, new SystemClock())
    onTestFinished(() => watchdog.stop())
    return { site, watchdog, mode: () => watchdog.daemon.state().policy.mode }
  }

  test('setup act lists what is unproven, and switches only after an explicit yes', async () => {
    const { site, mode } = await running()
    const declined = await site.setup('act', {}, [['action anyway', ENTER]])
    expect(declined).toMatchObject({ exit: 'no', output: expect.stringMatching(/No heartbeat.*setup notifications/s) })
    expect((await site.setup('act', {}, [['action anyway', CANCEL]])).exit).toBe('interrupted')
    expect(mode()).toBe('dry-run')
    expect((await site.setup('act', {}, [['action anyway', true]])).exit).toBe('ok')
    expect(mode()).toBe('act')
  })

  test('setup act names the repairs of guests, and promises no power cycle without an outlet', async () => {
    const { site } = await running()
    await site.setup('proxmox', { ...site.asRoot(), restartGuests: true, resetHungVms: true })
    const { output } = await site.setup('act', {}, [['action anyway', ENTER]])
    expect(output).toMatch(/In act mode, .*restarts guests after a failure and resets hung VMs\./)
    expect(output).not.toMatch(/In act mode, .*(power-cycles|shuts)/)
  })

  test('an unattended setup act says that the nodes are still in dry-run, and how to change that', async () => {
    const { site } = await running()
    writeFileSync(site.file, `${site.text()}nodes: { hosts: [pve1] }\n`)
    expect((await site.setup('act', { yes: true })).output).toMatch(/still in dry-run.*nodes configure --all/s)
  })

  test('wedged hosts are cycled after --cycle-wedged-hosts, which asks for no device', async () => {
    const { site, watchdog } = await running()
    const { output } = await site.setup('power', { cycleWedgedHosts: true }, [['Save these changes', ENTER]])
    expect(output).toContain('unsaved data')
    expect(watchdog.daemon.state().policy.hosts[0]?.onWedged).toBe('cycle')
    await site.setup('power', { cycleWedgedHosts: false, yes: true })
    expect(watchdog.daemon.state().policy.hosts[0]?.onWedged).toBe('alert')
  })

  test('a configuration that the watchdog refuses is taken back', async () => {
    const { site, watchdog } = await running()
    const before = site.text()
    watchdog.daemon.reload = async () => ({ ok: false, sentence: 'A power cycle is under way.' })
    const discord = new DiscordEmulator()
    const channelFile = site.secret((await serve(discord)) + discord.path)
    const refused = await site.setup('notifications', { channelFile, yes: true })
    expect(refused).toMatchObject({
      exit: 'configuration',
      output: expect.stringContaining('previous configuration was restored'),
    })
    expect(site.text()).toBe(before)
    expect(Object.keys(site.files())).not.toContain('discord-url')
  })
})
