import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { SshSettings } from '../../../src/clients/ssh/settings.ts'
import { createHostUpdater, type HostUpdaterDeps } from '../../../src/clients/ssh/updates/host-updater.ts'
import type { HostAction, HostFacts, PendingUpgrade } from '../../../src/core/state/features/update-host.ts'
import { type DebianHost, makeKey } from '../debian-host.ts'
import { PackageRepository, type TestPackage } from '../package-repository.ts'
import { bootProxmoxHost } from './proxmox-host.ts'

type Upgrade = Extract<HostAction, { do: 'upgrade' }>

/** The host `pve1` with its repository, and the real adapter logged in to it. */
export class UpdatedHost {
  readonly folder = mkdtempSync(join(tmpdir(), 'watchdog-updates-'))
  readonly repository = new PackageRepository()
  readonly #keyFile = makeKey(join(this.folder, 'key'))
  host!: DebianHost
  #units = 0

  async boot(): Promise<void> {
    this.host = await bootProxmoxHost({ name: 'pve1', keyFile: this.#keyFile, repository: this.repository })
  }

  async stop(): Promise<void> {
    await this.host?.stop()
    this.repository.remove()
    rmSync(this.folder, { recursive: true })
  }

  updater(settings: Partial<SshSettings> = {}, parts: HostUpdaterDeps = {}) {
    const { address, port } = this.host
    const files = { keyFile: this.#keyFile, knownHostsFile: join(this.folder, 'known_hosts') }
    return createHostUpdater('lab', { user: 'root', port, addresses: { pve1: address }, ...files, ...settings }, parts)
  }

  /** Installs packages with dpkg, and leaves the repository empty. */
  async has(...packages: readonly TestPackage[]): Promise<void> {
    this.repository.publish(...packages)
    this.repository.clear()
    await this.host.must(
      `dpkg -i ${packages.map(({ name, version }) => `/srv/packages/${name}_${version}.deb`).join(' ')}`,
    )
  }

  async facts(unit?: string): Promise<HostFacts> {
    const answer = await this.updater().inspect('pve1', unit)
    if (!answer.ok) throw new Error(answer.sentence)
    return answer.facts
  }

  async pending(securityOnly = false): Promise<PendingUpgrade> {
    const answer = await this.updater().check('pve1', securityOnly)
    if (!answer.ok) throw new Error(answer.sentence)
    return answer.pending
  }

  /** Performs the action, and returns `done` or the error message. */
  async act(action: HostAction): Promise<string> {
    const answer = await this.updater().runAction('pve1', action)
    return answer.ok ? 'done' : answer.sentence
  }

  /** Starts an upgrade and returns the name of its unit. */
  async start(options: Partial<Upgrade> = {}): Promise<string> {
    const unit = options.unit ?? `upgrade-${++this.#units}`
    const defaults = { do: 'upgrade', unit, securityOnly: false, changedFiles: 'keep', deadlineMs: 600_000 } as const
    expect(await this.act({ ...defaults, ...options })).toBe('done')
    return unit
  }

  async finish(unit: string): Promise<HostFacts> {
    await this.host.must(`while [ -L /run/systemd/units/invocation:${unit}.service ]; do sleep 0.1; done`)
    return this.facts(unit)
  }

  async upgrade(options: Partial<Upgrade> = {}): Promise<HostFacts> {
    return this.finish(await this.start(options))
  }
}
