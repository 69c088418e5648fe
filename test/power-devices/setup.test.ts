import { afterEach, expect, type TestContext, test, vi } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { lookUpDriver, REGISTRIES } from '../../src/app/registry.ts'
import type { Cli } from '../../src/cli/cli.ts'
import { discoverCommand } from '../../src/cli/commands/discover.ts'
import { initCommand } from '../../src/cli/commands/init.ts'
import { createProcessTerminal } from '../../src/cli/terminal.ts'
import { formatProblems } from '../../src/config/problem.ts'
import { findConfigurationRisks } from '../../src/config/risks/risks.ts'
import { HomeAssistantServer } from '../../src/lab/servers/switches/home-assistant.ts'
import { NutPduServer } from '../../src/lab/servers/switches/nut-pdu.ts'
import { ShellyGen2Server } from '../../src/lab/servers/switches/shelly.ts'
import { TasmotaServer } from '../../src/lab/servers/switches/tasmota.ts'
import { applyLabAction } from '../../src/lab/world/index.ts'
import { ADDRESS, createSite } from './rig.ts'
import { LOGIN, SUBJECTS } from './subjects.ts'

const KINDS = {
  shelly: { Server: ShellyGen2Server, variable: 'SHELLY_PASSWORD', second: '1' },
  tasmota: { Server: TasmotaServer, variable: 'TASMOTA_PASSWORD', second: '2' },
  'home-assistant': { Server: HomeAssistantServer, variable: 'HOME_ASSISTANT_TOKEN', second: 'switch.outlet_1' },
  nut: { Server: NutPduServer, variable: 'NUT_PASSWORD', second: '2' },
}
type Driver = keyof typeof KINDS
const DRIVERS = Object.keys(KINDS) as Driver[]

afterEach(() => vi.unstubAllEnvs())

/** Starts an emulator; the commands run against it in this process. */
async function open(context: TestContext, driver: Driver, site = createSite()) {
  const server = await new KINDS[driver].Server(site, LOGIN).listen(ADDRESS, 0)
  context.onTestFinished(() => server.stop())
  vi.stubEnv(KINDS[driver].variable, LOGIN.password)
  return commands(driver, server.port, driver === 'nut' ? ['--username', LOGIN.username] : [])
}

function commands(driver: string, port: number, login: readonly string[]) {
  const target = [ADDRESS, '--driver', driver, '--port', `${port}`, '--set', 'timeout=60s']
  const run = async (command: typeof initCommand, args: string[]) => {
    const ended = { exit: '', out: '', err: '' }
    const to = (key: keyof typeof ended) => (text: string) => {
      ended[key] += text
    }
    const terminal = {
      ...createProcessTerminal({ NO_COLOR: '1' }),
      canPrompt: false,
      out: to('out'),
      raw: to('out'),
      err: to('err'),
    }
    const cli: Cli = { terminal, env: {}, globalOptions: () => ({}), setExitStatus: to('exit') }
    await command(cli)
      .exitOverride()
      .parseAsync([...target, ...login, ...args], { from: 'user' })
    expect(ended.out + ended.err).not.toMatch(/c0rrect|hunter2/)
    return ended
  }
  return {
    discover: () => run(discoverCommand, []),
    init: (...args: string[]) => run(initCommand, ['-o', '-', '--gateway', '127.0.0.1', ...args]),
  }
}

function load(text: string) {
  const loaded = loadConfiguration({ file: 'new.yaml', text, env: {} })
  if (!loaded.ok) throw new Error(formatProblems(loaded.problems))
  return loaded.configuration
}

test.for(DRIVERS)('%s: discover lists the outlets, or says what is wrong with the secret', async (driver, context) => {
  const { discover } = await open(context, driver)
  const { variable, second } = KINDS[driver]
  expect(await discover()).toMatchObject({ exit: 'ok', out: expect.stringMatching(`${second} +nas +on +60`) })
  vi.stubEnv(variable, 'hunter2')
  expect(await discover()).toMatchObject({ exit: 'noPermission', out: '' })
  vi.stubEnv(variable, undefined)
  expect((await discover()).err).toContain(variable)
})

test.for(DRIVERS)('%s: the file that init writes reaches the right outlets', async (driver, context) => {
  const { init } = await open(context, driver)
  const mapped = ['--host', 'pve1=127.0.0.2', '--host', `store=127.0.0.3@${KINDS[driver].second}`]
  const { hosts, powerDevices } = load((await init(...mapped, '--wake-on-lan', 'pve1=bc:24:11:00:00:01')).out)
  const readings = hosts
    .flatMap(({ levels }) => levels.flat())
    .map(async (ref) => {
      const settings = powerDevices.find(({ name }) => name === ref.device)?.settings
      const device = await lookUpDriver(REGISTRIES.drivers, driver).create(ref.device, settings)
      const all = await device.readAll(context.signal)
      return all.ok ? all.value.find(({ outlet }) => outlet === ref.outlet) : all
    })
  expect(hosts).toMatchObject([{ name: 'pve1', wakeOnLan: { mac: 'bc:24:11:00:00:01' } }, { name: 'store' }])
  expect(await Promise.all(readings)).toMatchObject([{ alias: 'pve1', watts: expect.closeTo(60, 0) }, { alias: 'nas' }])
})

test.for([
  [[], 'which outlet powers which host'],
  [['--host', 'a=127.0.0.2@switch.typo'], 'outlet switch.typo does not exist or is already assigned'],
  [['--driver', 'sheli'], 'one of kasa, '],
  [['--driver', 'fence'], 'configured manually'],
  [['--set', 'hunter2'], 'KEY=VALUE'],
  [['--set', 'timeout=[1'], 'KEY=VALUE'],
  [['--set', 'token=hunter2'], 'secrets cannot be written inline'],
  [['--set', 'token={ file: /nonexistent }'], '/nonexistent cannot be read'],
  [['--set', 'colour=red'], 'colour'],
  [['--host', 'pve1=127.0.0.2', '--wake-on-lan', 'pve1=bc:24'], 'NAME=MAC'],
] as const)('init %j writes nothing and says why', async ([args, words], context) => {
  const { init } = await open(context, 'home-assistant')
  expect(await init(...args)).toEqual({ exit: 'usage', out: '', err: expect.stringContaining(words) })
})

test.for([
  'tasmota, address: 192.0.2.1, password',
  'home-assistant, url: "http://192.0.2.1", entity: switch.a, token',
  'nut, server: 192.0.2.1, upsName: pdu, username: a, password',
])('config check names the secret that is sent in clear: %s', (keys) => {
  const configuration = load(`powerDevices: [{ name: a, driver: ${keys}: { env: A } }]\nhosts: []`)
  expect(findConfigurationRisks(configuration, {}).map(({ code }) => code)).toContain('secret-in-clear')
})

test('a list of entities of more than 32 MiB is refused', async (context) => {
  const site = createSite()
  applyLabAction(site.world, { kind: 'rename-outlet', strip: 'strip', outlet: 1, alias: 'x'.repeat(32 * 1024 * 1024) })
  const { discover } = await open(context, 'home-assistant', site)
  expect(await discover()).toMatchObject({ exit: 'unavailable', err: expect.stringContaining('larger than 33554432') })
})

test.for(SUBJECTS.filter(({ driver }) => ['redfish', 'ipmi'].includes(driver)))(
  '$driver: the file that init writes reaches the BMC',
  async (subject, context) => {
    if (subject.missing !== undefined) context.skip(subject.missing)
    const { settings, stop } = await subject.open(createSite(), ADDRESS)
    context.onTestFinished(stop)
    vi.stubEnv('BMC_PASSWORD', LOGIN.password)
    const paths = ['agent', 'ipmitool'].flatMap((key) => (key in settings ? ['--set', `${key}=${settings[key]}`] : []))
    const { init } = commands(subject.driver, Number(settings.port), paths)
    expect((await init()).err).toContain('--username')
    const { hosts, powerDevices } = load((await init('--username', LOGIN.username, '--host', 'pve1=127.0.0.2')).out)
    expect(hosts).toMatchObject([{ name: 'pve1', levels: [[{ device: 'bmc' }]] }])
    const device = await lookUpDriver(REGISTRIES.drivers, subject.driver).create('bmc', powerDevices[0]?.settings)
    expect(await device.read('', context.signal)).toMatchObject({ value: { state: 'on' } })
  },
)
