import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { missingPeers, peer } from './find-peer.ts'

export const ADMIN = { username: 'admin', password: 'theups' }
export const SECONDARY = { username: 'upsmon', password: 'watching' }
export const OUTLETS_USER = { username: 'watchdog', password: 'switching' }

const USERS = `
[watchdog]
  password = switching
  instcmds = outlet.1.load.off outlet.1.load.on outlet.1.load.on.delay
  upsmon secondary
[admin]
  password = "theups"
  actions = SET
  actions = FSD
  instcmds = ALL
[primary]
  password = primary
  upsmon primary
[upsmon]
  password = watching
  upsmon secondary
`

export function upsdMissing(): string | undefined {
  const missing = missingPeers('upsd', 'dummy-ups', 'upsmon', 'upsrw')
  if (missing !== undefined) return missing
  return process.getuid?.() === 0 ? undefined : 'a real upsd was tried as root only'
}

/** A real upsd with the dummy-ups driver, on a free loopback port. */
export class Upsd {
  readonly directory = mkdtempSync(join(tmpdir(), 'upsd-'))
  port = 0
  certificate = ''
  #server: ChildProcess | undefined
  readonly #drivers = new Map<string, ChildProcess>()
  /** The variables of each UPS. Its driver reads them once at startup. */
  readonly #says = new Map<string, Map<string, string>>()

  /** Starts upsd. With `isEncrypted` it gets its own certificate, whose text is in `certificate`. */
  static async start(units: readonly string[] = ['ups'], { isEncrypted = false } = {}): Promise<Upsd> {
    const upsd = new Upsd()
    const { directory } = upsd
    upsd.port = await freePort()
    mkdirSync(join(directory, 'run'))
    const sections = units.map((name) => `[${name}]\n driver = dummy-ups\n port = ${name}.dev\n mode = dummy-once\n`)
    writeFileSync(join(directory, 'ups.conf'), sections.join('\n'))
    for (const name of units) upsd.#says.set(name, new Map(Object.entries(DEVICE)))
    const certificates = isEncrypted ? upsd.#certify() : ''
    const lines = `LISTEN 127.0.0.1 ${upsd.port}\nMAXAGE 3\nSTATEPATH ${join(directory, 'run')}\n${certificates}`
    writeFileSync(join(directory, 'upsd.conf'), lines)
    writeFileSync(join(directory, 'upsd.users'), USERS, { mode: 0o600 })
    await upsd.startServer()
    for (const name of units) while (!upsd.#hasDriver(name)) await sleep(50)
    return upsd
  }

  /** Starts upsd with a driver that the test provides, listening on the socket that upsd expects. */
  static async withDriver(name: string, driver: Server): Promise<Upsd> {
    const upsd = new Upsd()
    const { directory } = upsd
    upsd.port = await freePort()
    mkdirSync(join(directory, 'run'))
    writeFileSync(join(directory, 'ups.conf'), `[${name}]\n driver = dummy-ups\n port = none\n`)
    writeFileSync(join(directory, 'upsd.conf'), `LISTEN 127.0.0.1 ${upsd.port}\nMAXAGE 600\n`)
    writeFileSync(join(directory, 'upsd.users'), USERS, { mode: 0o600 })
    await new Promise<void>((resolve) => driver.listen(upsd.#socketOf(name), resolve))
    await upsd.startServer()
    return upsd
  }

  /**
   * Creates a certificate as upsd.conf(5) describes. Debian's upsd is built with NSS, which keeps keys in a database.
   */
  #certify(): string {
    const database = join(this.directory, 'certificates')
    const noise = join(this.directory, 'noise')
    mkdirSync(database)
    writeFileSync(noise, randomBytes(64))
    const run = (...args: string[]) => {
      const ran = spawnSync(pathOf('certutil'), [...args, '-d', database], { encoding: 'utf8' })
      if (ran.status !== 0) throw new Error(`certutil ${args[0]}: ${ran.stderr}`)
      return ran.stdout
    }
    run('-N', '--empty-password')
    const subject = ['-n', 'upsd', '-s', 'CN=localhost', '--extSAN', 'dns:localhost,ip:127.0.0.1']
    run('-S', ...subject, '-x', '-t', 'CTu,u,u', '-v', '12', '-z', noise)
    this.certificate = run('-L', '-n', 'upsd', '-a')
    return `CERTPATH ${database}\nCERTIDENT "upsd" ""\nCERTREQUEST 0\nDISABLE_WEAK_SSL true\n`
  }

  async startDriver(name = 'ups'): Promise<void> {
    const lines = [...(this.#says.get(name) ?? [])].map(([key, value]) => `${key}: ${value}\n`)
    writeFileSync(join(this.directory, `${name}.dev`), lines.join(''))
    this.#drivers.set(name, this.#spawn('dummy-ups', ['-a', name, '-D', '-u', 'root']))
    while (!existsSync(this.#socketOf(name))) await sleep(20)
  }

  #socketOf(name: string): string {
    return join(this.directory, 'run', `dummy-ups-${name}`)
  }

  #hasDriver(name: string): boolean {
    const args = [`${name}@127.0.0.1:${this.port}`, 'ups.status']
    return spawnSync(pathOf('upsc'), args, { env: this.#env() }).status === 0
  }

  async startServer(): Promise<void> {
    for (const name of this.#says.keys()) await this.startDriver(name)
    this.#server = this.#spawn('upsd', ['-D', '-u', 'root'])
    while (!(await answers(this.port))) await sleep(20)
  }

  /**
   * Stops the drivers too, because in NUT 2.8.0 a driver aborts at the first change after upsd has exited
   * (`send_to_all`, drivers/dstate.c).
   */
  async stopServer(): Promise<void> {
    await stop(this.#server)
    for (const name of this.#drivers.keys()) await this.stopDriver(name)
  }

  async stopDriver(name = 'ups'): Promise<void> {
    await stop(this.#drivers.get(name))
    rmSync(this.#socketOf(name), { force: true })
  }

  freezeDriver(frozen: boolean, name = 'ups'): void {
    this.#drivers.get(name)?.kill(frozen ? 'SIGSTOP' : 'SIGCONT')
  }

  /**
   * Sets a variable, such as `ups.status=OB DISCHRG`. Retries because a driver rejects changes just after its start.
   */
  async set(setting: string, name = 'ups'): Promise<void> {
    const args = ['-s', setting, '-u', ADMIN.username, '-p', ADMIN.password, `${name}@127.0.0.1:${this.port}`]
    let said = ''
    for (let tries = 0; tries < 100; tries += 1) {
      const ran = spawnSync(pathOf('upsrw'), args, { encoding: 'utf8', env: this.#env() })
      said = `${ran.stdout}${ran.stderr}`
      if (said.includes('OK')) {
        const [key = '', value = ''] = setting.split('=')
        this.#says.get(name)?.set(key, value)
        return
      }
      await sleep(100)
    }
    throw new Error(`${setting}: ${said}`)
  }

  /** Starts upsmon as the primary, which sets a forced shutdown on a low battery or on request. */
  forceShutdown(): void {
    this.#startUpsmon(['SHUTDOWNCMD /bin/true', 'HOSTSYNC 1'])
  }

  /**
   * Starts upsmon as a primary that waits for its secondaries indefinitely. Returns a function that reports whether it has
   * run its shutdown command with the power-down flag in place.
   */
  startPrimary(): () => boolean {
    const [flag, mark] = ['killpower', 'shut-down'].map((name) => join(this.directory, name)) as [string, string]
    const lines = [`SHUTDOWNCMD "/bin/cp ${flag} ${mark}"`, 'HOSTSYNC 3600', 'POLLFREQ 1', 'POLLFREQALERT 1']
    this.#startUpsmon(lines)
    return () => existsSync(mark)
  }

  #startUpsmon(settings: readonly string[]): void {
    const lines = [
      `MONITOR ups@127.0.0.1:${this.port} 1 primary primary primary`,
      'MINSUPPLIES 1',
      `POWERDOWNFLAG ${join(this.directory, 'killpower')}`,
      'FINALDELAY 0',
      ...settings,
    ]
    writeFileSync(join(this.directory, 'upsmon.conf'), `${lines.join('\n')}\n`, { mode: 0o600 })
    this.#upsmon = this.#spawn('upsmon', ['-D', '-F', '-p'])
  }

  async sayForcedShutdown(): Promise<void> {
    await sleep(1_500)
    spawnSync(pathOf('upsmon'), ['-c', 'fsd', '-P', String(this.#upsmon?.pid)], { env: this.#env() })
  }

  #upsmon: ChildProcess | undefined

  async stop(): Promise<void> {
    this.freezeDriver(false)
    for (const child of [this.#upsmon, this.#server, ...this.#children]) await stop(child)
    rmSync(this.directory, { recursive: true, force: true })
  }

  readonly #children: ChildProcess[] = []

  #spawn(name: string, args: readonly string[]): ChildProcess {
    const child = spawn(pathOf(name), args, { stdio: 'ignore', env: this.#env() })
    this.#children.push(child)
    return child
  }

  #env(): NodeJS.ProcessEnv {
    return {
      ...process.env,
      NUT_CONFPATH: this.directory,
      NUT_STATEPATH: join(this.directory, 'run'),
      NUT_ALTPIDPATH: join(this.directory, 'run'),
    }
  }
}

const DEVICE = {
  'ups.status': 'OL',
  'battery.charge': '100',
  'battery.runtime': '3600',
  'ups.load': '25',
  'ups.realpower.nominal': '1000',
  'device.model': 'Dummy',
  'input.voltage': '230',
}

function pathOf(name: string): string {
  const found = peer(name)
  if ('missing' in found) throw new Error(found.missing)
  return found.path
}

async function stop(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
  const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()))
  child.kill('SIGKILL')
  await ended
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  const { port } = server.address() as AddressInfo
  await new Promise((resolve) => server.close(resolve))
  return port
}

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false))
    socket.once('connect', () => socket.destroy())
  })
}
