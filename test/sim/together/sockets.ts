import { AsyncLocalStorage } from 'node:async_hooks'
import dgram from 'node:dgram'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { DatabaseSync } from 'node:sqlite'
import { EtcdStore } from '../../../src/clients/etcd/etcd-store.ts'
import { NutConnection } from '../../../src/clients/nut/connection.ts'
import { UpsPoller } from '../../../src/clients/nut/ups-poller.ts'
import { Endpoint } from '../../../src/clients/proxmox/api/endpoint.ts'
import { http } from '../../../src/drivers/probes/http.ts'
import { https } from '../../../src/drivers/probes/https.ts'
import { icmp } from '../../../src/drivers/probes/icmp.ts'
import { tcp } from '../../../src/drivers/probes/tcp.ts'
import { systemDns } from '../../../src/io/dns/system.ts'
import type { Wires } from './wires.ts'

/** `compare` also plays releases that read no titles. */
const START_PAGE = new URL('../../../src/io/http-client/start-page.ts', import.meta.url)
const { startPages } = fs.existsSync(START_PAGE) ? await import('../../../src/io/http-client/start-page.ts') : {}

/** The address of every name. */
export const PUBLIC_ADDRESS = '203.0.113.7'

export const dnsError = (code: string) => Object.assign(new Error(code), { code })

/** These files describe the machine. The watchdog must not see those of the machine that runs the test. */
const MACHINE_FILES = /^\/(?:proc\/net\/|run\/(?:systemd|\.containerenv)|sys\/class\/dmi\/|\.dockerenv)/

/** Replaces the parts of the program that open sockets with the wires of the process that uses them. */
export class Sockets {
  /** The `MACHINE_FILES` that the watchdog's machine has, by their paths. */
  readonly files: Record<string, string> = {}
  readonly #process = new AsyncLocalStorage<Wires>()
  readonly #undo: (() => void)[] = []
  #newest!: Wires

  constructor(random: () => number) {
    // An object keeps the wires of the process that first used it, so a killed process cannot use those of the next.
    const owners = new WeakMap<object, Wires>()
    const wiresOf = (user: object) => owners.get(user) ?? (owners.set(user, this.current).get(user) as Wires)
    this.replace(Endpoint.prototype, 'callText', function (this: Endpoint, request, options) {
      return wiresOf(this).call(this.name, request, options)
    })
    this.replace(UpsPoller.prototype, 'inspect', function (this: UpsPoller) {
      return wiresOf(this).readUps(this.unit)
    })
    // Only a site with a primary accepts other connections to upsd.
    this.replace(NutConnection, 'open', async () => ({ ok: false, code: 'unreachable', sentence: 'No route.' }))
    for (const call of ['grant', 'renew', 'revoke', 'read', 'write'] as const) {
      this.replace(EtcdStore.prototype, call, function (this: object, argument: never) {
        return wiresOf(this).etcd((etcd) => etcd[call](argument))
      } as never)
    }
    this.replace(icmp, 'create', async () => this.current.probe('icmp'))
    this.replace(tcp, 'create', async () => this.current.probe('tcp'))
    this.replace(http, 'create', async () => this.current.probe('http'))
    this.replace(https, 'create', async () => this.current.probe('https'))
    this.replace(systemDns, 'servers', () => [])
    this.replace(systemDns, 'lookup', async () => [PUBLIC_ADDRESS])
    this.replace(systemDns, 'query', () => Promise.reject(dnsError('ECONNREFUSED')))
    if (startPages) this.replace(startPages, 'readTitle', async (url: string) => this.current.readTitle(url))
    // Wake-on-LAN is the only use of UDP here. Its broadcast must never reach the network of the test's machine.
    this.replace(dgram, 'createSocket', (() => {
      const wires = this.current
      const send = (packet: Buffer, _port: number, _address: string, done: (error: null) => void) =>
        void wires.wake(packet.toString('hex', 6, 12)).then(() => done(null))
      return { send, bind: (ready: () => void) => ready(), once() {}, setBroadcast() {}, close() {} }
    }) as never)
    const read = this.replace(fs, 'readFileSync', ((file: string, options: never) => {
      if (file === '/run/systemd/container' && !(file in this.files))
        return this.current?.home.vmid === undefined ? '' : 'lxc\n'
      return this.files[file] ?? read(MACHINE_FILES.test(`${file}`) ? '' : file, options)
    }) as never)
    this.replace(Math, 'random', random)
    // A killed watchdog loses nothing that the kernel has, so waiting for the disk would only cost time.
    const exec = this.replace(DatabaseSync.prototype, 'exec', function (this: DatabaseSync, sql) {
      exec.call(this, sql.replace('synchronous = full', 'synchronous = off'))
    })
    // A start would wait for the first commands to the strip, and those need virtual time.
    this.replace(AbortSignal, 'timeout', () => AbortSignal.abort())
    // The daemon's intervals only prune the store and count dead letters, on real time.
    this.replace(globalThis, 'setInterval', (() => undefined) as never)
  }

  /** The wires of the calling process. A test that calls a daemon directly gets those of the newest process. */
  get current(): Wires {
    return this.#process.getStore() ?? this.#newest
  }

  /** Runs `work`, and everything that it starts, as the process that has these wires. */
  runAs<T>(wires: Wires, work: () => T): T {
    this.#newest = wires
    return this.#process.run(wires, work)
  }

  /** Replaces a part of the program until `restore`. Returns the real one. */
  replace<Owner, Key extends keyof Owner>(owner: Owner, key: Key, value: Owner[Key]): Owner[Key] {
    const real = owner[key]
    if (real === undefined)
      throw new TypeError(`the program no longer has ${String(key)}, which the simulation replaces`)
    owner[key] = value
    this.#undo.push(() => (owner[key] = real))
    syncBuiltinESMExports()
    return real
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).toReversed()) undo()
    syncBuiltinESMExports()
  }
}
