import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { LAB_API_TOKEN, type Lab } from '../../lab/servers/index.ts'
import { WATCHDOG_CONTAINER } from '../../lab/world/cluster/home-cluster.ts'
import type { LabEndpoint } from './guest-access.ts'
import { LabContainer, type WatchdogContext } from './lab-container.ts'
import type { LabControlResult } from './lab-control.ts'
import type { LabPaths } from './lab-directory.ts'

/** The options of the first `setup`. On a real node, `install.sh` passes or prepares them. */
type InstallerOptions = Readonly<
  Record<'address' | 'fingerprint' | 'tokenId' | 'tokenFile' | 'runsIn' | 'listen', string>
>

/** Returns undefined unless the lab was started with `--fresh`. */
export function readInstallerOptions({ installerOptions }: LabPaths): InstallerOptions | undefined {
  return existsSync(installerOptions) ? JSON.parse(readFileSync(installerOptions, 'utf8')) : undefined
}

/** The search for applications tries only their usual ports. */
export function listDiscoverableEndpoints(lab: Lab): LabEndpoint[] {
  return lab.applications().map(({ address, port, usualPort }) => ({ address, port, apparentPort: usualPort }))
}

/** The watchdog's container as `install.sh` leaves it for `setup`: it has a token, but no configuration. */
export class FreshInstallation {
  readonly #context: WatchdogContext
  #container: LabContainer | undefined

  constructor(context: WatchdogContext, paths: LabPaths) {
    const { lab } = context
    this.#context = { ...context, endpoints: listDiscoverableEndpoints(lab) }
    const [node] = lab.state().hosts
    if (node === undefined) throw new Error('The lab has no node.')
    const options: InstallerOptions = {
      address: node.address,
      fingerprint: new X509Certificate(lab.proxmox().getCertificate(node.name)).fingerprint256,
      tokenId: LAB_API_TOKEN.id,
      tokenFile: paths.apiTokenFile,
      runsIn: String(WATCHDOG_CONTAINER.vmid),
      listen: 'local',
    }
    writeFileSync(paths.installerOptions, JSON.stringify(options))
  }

  /** Starts or restarts the watchdog, as systemd would for `setup`. */
  async startWatchdog(): Promise<LabControlResult> {
    const { narrator, clock } = this.#context
    await this.stop()
    this.#container = new LabContainer(this.#context)
    const started = await this.#container.start()
    if (!started.ok) return started
    const sentence = 'The lab has started the watchdog.'
    narrator.printLabChange(clock.now().monoMs, sentence)
    return { ok: true, sentence }
  }

  async stop(): Promise<void> {
    await this.#container?.stop()
  }
}
