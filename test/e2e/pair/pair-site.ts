import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parse, stringify } from 'yaml'
import { DaemonProcess } from '../site/daemon-process.ts'
import type { Configuration, LabSite } from '../site/lab-site.ts'
import { until } from '../site/until.ts'

/**
 * Several real watchdogs on one lab. They share the site's configuration, but each has its own directory and address.
 */
export class PairSite {
  readonly leaseMs: number
  readonly #site: LabSite
  readonly #endpoints: readonly string[]
  readonly #daemons: DaemonProcess[] = []

  constructor(site: LabSite, endpoints: readonly string[], leaseMs = Math.max(15_000, site.here(5_000))) {
    this.#site = site
    this.#endpoints = endpoints
    this.leaseMs = leaseMs
  }

  /** Writes the configuration of the instance with this number (`wd1`, `wd2` and so on). */
  configure(number: number, change = (configuration: Configuration): object => configuration) {
    const site = this.#site
    const name = `wd${number}`
    const address = site.address.replace(/\d+$/, `${number + 1}`)
    const stateDirectory = join(site.directory, name)
    const configurationFile = `${stateDirectory}.yaml`
    const pair = {
      name,
      endpoints: this.#endpoints,
      lease: `${this.leaseMs}ms`,
      timeout: `${Math.floor(this.leaseMs / 3)}ms`,
    }
    const http = { listen: address, url: `http://${address}:8000`, read: 'everybody' }
    const shared = parse(readFileSync(site.configurationFile, 'utf8'))
    writeFileSync(configurationFile, stringify(change({ ...shared, stateDirectory, http, pair })))
    return { address, stateDirectory, configurationFile }
  }

  start(
    number: number,
    change?: Parameters<PairSite['configure']>[1],
    options?: Parameters<typeof DaemonProcess.start>[1],
  ): DaemonProcess {
    const daemon = DaemonProcess.start(this.configure(number, change), options)
    this.#daemons.push(daemon)
    return daemon
  }

  /** Starts an instance, and waits until it knows the leader and sees every host up. */
  async join(...given: Parameters<PairSite['start']>): Promise<DaemonProcess> {
    const daemon = this.start(...given)
    await daemon.logs('host-up')
    await daemon.sees(
      ({ pair, hosts }) => pair?.leader?.since !== undefined && hosts.every(({ verdict }) => verdict === 'up'),
      'a leader',
    )
    return daemon
  }

  async leader(): Promise<DaemonProcess> {
    let leader: DaemonProcess | undefined
    await until(async () => {
      for (const daemon of this.#daemons.filter(({ running }) => running)) {
        const { pair } = await daemon.status().catch(() => ({ pair: undefined }))
        if (pair?.role === 'leader' && pair.etcdError === undefined) leader = daemon
      }
      if (leader === undefined) await setTimeout(200)
      return leader !== undefined
    })
    if (leader === undefined)
      throw new Error(`nobody leads:\n${this.#daemons.map(({ output }) => output.slice(-2_000)).join('\n')}`)
    return leader
  }

  /** The output of all instances that were ever started. */
  get output(): string {
    return this.#daemons.map(({ output }) => output).join('\n')
  }

  async close(): Promise<void> {
    await Promise.all(this.#daemons.map((daemon) => daemon.kill()))
  }
}
