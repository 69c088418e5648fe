import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { dirname, join } from 'node:path'
import { cannotBoot, Debian, type Ran } from './debian.ts'
import { missingPeers } from './find-peer.ts'
import type { PackageRepository } from './package-repository.ts'

export type HostOptions = {
  readonly name: string
  /** The private key that root and `owner` accept; see `makeKey`. */
  readonly keyFile: string
  /** The address in 127.0.0.0/8 at which the test reaches the host's sshd. The port defaults to a free one. */
  readonly address?: string
  readonly port?: number
  /** The host's only package source. */
  readonly repository?: PackageRepository
  /** Local folders to mount read-only, keyed by their path in the host. */
  readonly folders?: Readonly<Record<string, string>>
  /**
   * Files to write before the first boot, by path. Those that start with `#!` are executable. Use /usr/bin, not /bin.
   */
  readonly files?: Readonly<Record<string, string>>
  readonly onChange?: (state: HostState) => void
}

export type HostState = 'booting' | 'up' | 'hung' | 'off'

const UNITS = '/etc/systemd/system'
/** These units slow down each boot, or would take apt's lock in the middle of a test. */
const MASKED = ['ssh.service', 'timers.target', 'getty.target', 'e2scrub_reap.service', 'ifupdown2-pre.service']

const FILES = {
  [`${UNITS}/test-sshd.socket`]: '[Socket]\nListenStream=/run/sshd.sock\nAccept=yes\nTriggerLimitBurst=0\n',
  [`${UNITS}/test-sshd@.service`]:
    '[Service]\nExecStart=-/usr/sbin/sshd -i\nStandardInput=socket\nStandardError=journal\nKillMode=process\n',
  [`${UNITS}/sockets.target.d/sshd.conf`]: '[Unit]\nWants=test-sshd.socket\n',
  // The unit is enabled as on a Proxmox host, but starts only if a test asks for it, because it takes half a second.
  [`${UNITS}/networking.service.d/test.conf`]: '[Unit]\nConditionPathExists=/etc/network/start-at-boot\n',
  '/etc/tmpfiles.d/sshd.conf': 'd /run/sshd 0755 root root\n',
  // The default key exchange costs ten times as much.
  '/etc/ssh/sshd_config.d/test.conf':
    'AuthorizedKeysFile /etc/ssh/authorized_keys\nHostKey /etc/ssh/host_key\nKexAlgorithms curve25519-sha256\n',
  // Without the right to reboot, systemd exits the same way for a reboot and for a power-off.
  '/usr/lib/systemd/system-shutdown/note': '#!/bin/sh\n: >"/ended-by-$1"\n',
}

export function cannotBootHost(): string | undefined {
  return cannotBoot('apt-get') ?? missingPeers('ssh', 'ssh-keygen')
}

/** Makes a key pair without a passphrase and returns `file`, the private half. */
export function makeKey(file: string): string {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'test', '-f', file])
  return file
}

/**
 * A Debian with sshd, apt and Python that keeps its files across reboots and power cuts. Its network is isolated, and a
 * local loopback port is forwarded to its sshd. If a unit creates /run/boot-hangs during boot, the host becomes `hung`.
 */
export class DebianHost {
  readonly name: string
  readonly address: string
  port = 0
  state: HostState = 'off'
  boots = 0
  /** While this is set, a reboot hangs after shutting down. `powerOff` followed by `powerOn` recovers the host. */
  hangsOnReboot = false
  readonly #options: HostOptions
  readonly #disk = mkdtempSync('/dev/shm/watchdog-host-')
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  #debian: Debian | undefined
  #switching: Promise<void> = Promise.resolve()

  private constructor(options: HostOptions) {
    this.#options = options
    this.name = options.name
    this.address = options.address ?? '127.0.0.1'
  }

  static async boot(options: HostOptions): Promise<DebianHost> {
    const host = new DebianHost(options)
    try {
      host.#install()
      const toSshd = () => host.#debian && connect(host.#debian.path('/run/sshd.sock'))
      const server = await host.#relay({ host: host.address, port: options.port ?? 0 }, toSshd)
      host.port = (server.address() as AddressInfo).port
      await host.powerOn()
      return host
    } catch (error) {
      await host.stop()
      throw error
    }
  }

  /** The running system, which is a new object after each boot. */
  get debian(): Debian {
    if (this.#debian === undefined) throw new Error(`${this.name} is ${this.state}`)
    return this.#debian
  }

  root(commands: string): Promise<Ran> {
    return this.debian.root(commands)
  }

  /** Runs commands and returns their output. Throws if they fail. */
  async must(commands: string): Promise<string> {
    const { code, output } = await this.root(commands)
    if (code !== 0) throw new Error(`${this.name}: status ${code} from ${commands}\n${output}`)
    return output.trimEnd()
  }

  /** Forwards the host's 127.0.0.1:`port` to the same local port until the next boot. */
  async reach(port: number): Promise<void> {
    const path = `/run/outside-${port}.sock`
    await this.#relay({ path: this.debian.path(path) }, () => connect(port, '127.0.0.1'))
    await this.must(
      `systemd-run -q --socket-property=ListenStream=127.0.0.1:${port} /lib/systemd/systemd-socket-proxyd ${path}`,
    )
  }

  dropConnections(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  powerOn(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.state === 'off') await this.#start()
    })
  }

  powerOff(): Promise<void> {
    return this.#inTurn(() => this.#end('off'))
  }

  async stop(): Promise<void> {
    await this.powerOff()
    for (const server of this.#servers) server.close()
    rmSync(this.#disk, { recursive: true, force: true })
  }

  #install(): void {
    const { name, keyFile, repository, files } = this.#options
    const all = {
      ...FILES,
      '/etc/hostname': `${name}\n`,
      '/etc/ssh/authorized_keys': readFileSync(`${keyFile}.pub`, 'utf8'),
      '/etc/apt/sources.list': repository?.sources('file:/srv/packages') ?? '',
      ...files,
    }
    for (const [path, text] of Object.entries(all)) {
      mkdirSync(dirname(this.#onDisk(path)), { recursive: true })
      writeFileSync(this.#onDisk(path), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
    }
    for (const unit of MASKED) symlinkSync('/dev/null', this.#onDisk(`${UNITS}/${unit}`))
    makeKey(this.#onDisk('/etc/ssh/host_key'))
  }

  async #start(): Promise<void> {
    const { repository, folders } = this.#options
    this.#become('booting')
    const rebooted = this.#onDisk('/ended-by-reboot')
    rmSync(rebooted, { force: true })
    const seen = { ...(repository && { '/srv/packages': repository.folder }), ...folders }
    const debian = await Debian.boot([], seen, { recipe: 'apt-get', disk: this.#disk })
    this.#debian = debian
    this.boots += 1
    if (existsSync(debian.path('/run/boot-hangs'))) return this.#end('hung')
    this.#become('up')
    const afterShutdown = async () => {
      if (this.#debian !== debian) return
      await this.#end(!existsSync(rebooted) ? 'off' : this.hangsOnReboot ? 'hung' : 'booting')
      if (this.state === 'booting') await this.#start()
    }
    void debian.ended.then(() => this.#inTurn(afterShutdown))
  }

  async #end(state: HostState): Promise<void> {
    const debian = this.#debian
    this.#debian = undefined
    this.dropConnections()
    this.#become(state)
    await debian?.stop()
  }

  #become(state: HostState): void {
    if (state === this.state) return
    this.state = state
    this.#options.onChange?.(state)
  }

  #inTurn(step: () => Promise<void>): Promise<void> {
    this.#switching = this.#switching.then(step, step)
    return this.#switching
  }

  #onDisk(path: string): string {
    return join(this.#disk, 'upper', path)
  }

  #relay(at: { host: string; port: number } | { path: string }, open: () => Socket | undefined): Promise<Server> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = open()
      if (far === undefined) return void near.destroy()
      for (const [from, to] of [[near, far] as const, [far, near] as const]) {
        this.#sockets.add(from)
        from.on('error', () => to.destroy()).on('close', () => this.#sockets.delete(from))
        from.pipe(to)
      }
    })
    this.#servers.push(server)
    return new Promise((resolve, reject) => server.once('error', reject).listen(at, () => resolve(server)))
  }
}
