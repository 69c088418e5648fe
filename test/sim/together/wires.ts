import type { IncomingMessage, ServerResponse } from 'node:http'
import { gunzipSync } from 'node:zlib'
import { buildUpsReading } from '../../../src/clients/nut/reading.ts'
import type { UpsPoller } from '../../../src/clients/nut/ups-poller.ts'
import type { CallOptions, Endpoint } from '../../../src/clients/proxmox/api/endpoint.ts'
import { classifyErrorResponse } from '../../../src/clients/proxmox/api/errors.ts'
import { type ApiRequest, encodeRequest, formatApiRequest } from '../../../src/clients/proxmox/api/request.ts'
import type { ApiFailure } from '../../../src/core/cluster/types.ts'
import { LAB_API_TOKEN } from '../../../src/lab/servers/pve/options.ts'
import { buildNutVariables } from '../../../src/lab/servers/upsd/variables.ts'
import { findAddressOwner } from '../../../src/lab/world/cluster/serving.ts'
import {
  armTimer,
  canBeWoken,
  clearTimers,
  isStripReachable,
  isWebPortClosed,
  type Outlet,
  readOutlet,
  type SimulatedProbeResult,
  type Strip,
  sendRelayCommand,
  simulatePortProbe,
  simulateProbe,
  type Ups,
} from '../../../src/lab/world/index.ts'
import type { DeviceErrorCode, DeviceOutcome, OutletReading, PowerDevice } from '../../../src/ports/power-device.ts'
import type { Probe } from '../../../src/ports/probe.ts'
import type { NodeAccess } from '../../../src/ports/write-access.ts'
import type { EtcdModel } from '../pair/etcd-model.ts'
import { TIMEOUT_MS as ETCD_TIMEOUT_MS, NO_ANSWER } from '../pair/instance.ts'
import type { Machine } from '../pair/machine.ts'
import { isOfKind } from './failing-requests.ts'
import { type Home, macOf, STRIP } from './layout.ts'
import type { Site } from './site.ts'

type Process = ReturnType<Machine['process']>
type ProbeKind = 'icmp' | 'tcp' | 'http' | 'https'
type PortSettings = { readonly port?: number; readonly path?: string }
type Reply = { status: number; reason: string; text: string }

const WRITE_MS = 300
const TIMEOUT_MS = 10_000
const SILENCE = { says: 'silence', proves: 'none' } as const
const NO_ROUTE_BY_SSH = { ok: false, code: 'unreachable', sentence: 'No route.', mayHaveRun: false } as const
const SERVER_ERROR: Reply = { status: 500, reason: 'got timeout', text: '{"data":null}' }
const NEVER = new Promise<never>(() => {})

/** Messages about applications quote this. */
function describeProbe(kind: ProbeKind, { says, proves, isConnected, httpStatus }: SimulatedProbeResult): string {
  if (httpStatus !== undefined) return `HTTP ${httpStatus}`
  if (kind === 'icmp' || proves !== 'kernel') return says
  return isConnected ? 'connected' : 'connection refused'
}

/** Replaces the sockets of one process. After the process is killed, nothing is sent or received. */
export class Wires {
  isAlive = true
  readonly clock: Process
  readonly home: Home
  readonly #site: Site

  constructor(site: Site, clock: Process, home: Home) {
    this.home = home
    this.#site = site
    this.clock = clock
  }

  /** Stands in for `Endpoint.callText`, and asks the lab's Proxmox API. */
  async call(endpoint: string, request: ApiRequest, { signal }: CallOptions): ReturnType<Endpoint['callText']> {
    const { clock } = this
    const { cluster, network } = this.#site
    const node = cluster.nodes.find(({ address }) => endpoint.includes(`${address}:`))
    const host = node?.host
    // systemd stops pveproxy only after the guests, so a node still serves its journal while it stops them.
    const isServing = () => host?.state === 'up' || (request.method === 'GET' && node?.stopping !== undefined)
    const address = node?.address ?? ''
    const isLost = host?.isNetworkDown === true || network.drops(this.home, address)
    const isListening = () => host !== undefined && !isWebPortClosed(host)
    const responds = () => !isLost && isServing() && isListening() && network.hasRoute(address)
    const fail = (code: ApiFailure, why: string, mayHaveArrived = false) =>
      ({ ok: false, code, sentence: `${host?.name} ${why}.`, at: clock.now(), mayHaveArrived }) as const
    if (signal?.aborted) return fail('aborted', 'was not asked')
    const isWrite = request.method !== 'GET' && !request.path.endsWith('/agent/ping')
    const failing = isWrite ? undefined : network.failingRequests.values().find(({ kind }) => isOfKind(request, kind))
    const serve = () => {
      if (host === undefined || !responds() || failing?.how === 'timeout') return undefined
      return failing === undefined ? this.#serve(host.name, request) : SERVER_ERROR
    }
    const { node: _, vmid: __, ...params } = request.params ?? {}
    const what = [formatApiRequest(request), ...Object.entries(params).map((pair) => pair.join('='))].join(' ')
    const reply = await (isWrite && responds() ? this.#change(what, serve) : this.#readSlowly(serve))
    if (reply === undefined && !isLost && host?.state === 'up' && !isListening() && network.hasRoute(address))
      return { ...fail('unreachable', 'cannot be reached (ECONNREFUSED)'), deadService: 'pveproxy' }
    if (reply === undefined) {
      await clock.sleep(TIMEOUT_MS, signal)
      return fail(signal?.aborted ? 'aborted' : 'timeout', 'sent no reply')
    }
    const { status, text } = reply
    if (status !== 200) {
      const raw = { ...reply, ok: true, contentType: '', wireBytes: 0, droppedBytes: 0 } as const
      const { code, sentence, deadService } = classifyErrorResponse(raw, request.method, (each) => each)
      return { ...fail(code, sentence, status === 500 && code !== 'no-quorum'), deadService }
    }
    const at = clock.now()
    const clockS = (this.#site.epochMs + this.#site.time.nowMs + (node?.clockSkewMs ?? 0)) / 1000
    return { ok: true, value: { text, droppedBytes: 0, at, clockS, clockOursS: at.wallMs / 1000 } }
  }

  /** Stands in for `UpsPoller.inspect`. */
  readUps({ name, host }: UpsPoller['unit']): ReturnType<UpsPoller['inspect']> {
    const { world, network } = this.#site
    return this.#read(() => {
      const common = { ups: name, at: this.clock.now(), connection: 1 }
      const ups = world.upses.find((each) => each.name === name) as Ups
      if (!network.reaches(host) || network.drops(this.home, host) || ups.fault === 'silent')
        return { ...common, hearing: 'unreachable', status: [], sentence: 'No route.' } as const
      const variables = buildNutVariables(world, ups)
      return buildUpsReading(common, variables['ups.status'] ?? '', variables)
    })
  }

  /** The members of etcd run outside the cluster. */
  etcd<T>(call: (etcd: EtcdModel) => T): Promise<T | typeof NO_ANSWER> {
    if (this.#site.etcd.isDown) return this.clock.arrive(ETCD_TIMEOUT_MS, () => NO_ANSWER)
    return this.#read(() => call(this.#site.etcd))
  }

  /** The probe replies immediately, because the deadline of a round is a real timer. */
  probe(kind: ProbeKind): Probe<never> {
    return {
      kind,
      round: async (targets) =>
        targets.map(({ id, address, settings }) => {
          const result = this.#probe(address, kind, settings)
          const { says, ...facts } = result
          return { id, outcome: says, ...facts, durationMs: 1, detail: describeProbe(kind, result) }
        }),
      close: async () => {},
    }
  }

  readTitle(url: string): string | undefined {
    const { protocol, hostname, port: givenPort } = new URL(url)
    const [kind, usualPort] = protocol === 'https:' ? (['https', 443] as const) : (['http', 80] as const)
    const [address, port] = [hostname.replace(/^\[|\]$/g, ''), Number(givenPort || usualPort)]
    this.#site.titleRequests.push(url)
    const { guest } = findAddressOwner(this.#site.cluster, address)
    if (guest === undefined || !this.#site.network.reaches(address)) return undefined
    const { httpStatus = 500 } = simulatePortProbe(this.#site.world, this.#site.cluster, guest, kind, port)
    return httpStatus >= 500 ? undefined : (guest.applications.find((each) => each.port === port)?.title ?? '')
  }

  /** Delivers a Wake-on-LAN packet for a MAC address in hexadecimal. The broadcast does not leave the subnet. */
  async wake(mac: string): Promise<void> {
    const { cluster, network } = this.#site
    const node = cluster.nodes.find(({ name }) => macOf(name).replaceAll(':', '') === mac)
    if (node === undefined || network.isInOtherSubnet(node.address)) return
    await this.#change(`wake ${node.name}`, () => {
      if (canBeWoken(node.host) && !this.#site.world.isWatchdogIsolated)
        this.#site.act({ kind: 'press-power-button', host: node.name })
    })
  }

  ssh(): NodeAccess {
    const { nodes, cluster, network } = this.#site
    const via = <T>(node: string, work: () => T) => {
      const address = cluster.nodes.find(({ name }) => name === node)?.address
      if (address === undefined) return work()
      return network.hasRoute(address) && !network.drops(this.home, address) ? work() : NO_ROUTE_BY_SSH
    }
    return {
      updater: (cluster) => {
        const real = nodes.updater(cluster)
        return {
          cluster,
          inspect: (...args) => this.#read(() => via(args[0], () => real.inspect(...args))),
          check: (...args) => this.#read(() => via(args[0], () => real.check(...args))),
          runAction: (node, action, signal) => {
            const detail =
              action.do === 'maintenance' ? ` ${action.enable ? 'enable' : 'disable'} ${action.target}` : ''
            const run = () => via(node, () => real.runAction(node, action, signal))
            return this.#change(`ssh ${node} ${action.do}${detail}`, run)
          },
        }
      },
      shell: (cluster) => {
        const real = nodes.shell(cluster)
        return {
          ...real,
          inspect: async (...args) => {
            const result = await this.#read(() => via(args[0], () => real.inspect(...args)))
            const { hasNetworkRescue = false } = this.#site.surroundings
            return result.ok ? { ...result, facts: { ...result.facts, hasNetworkRescue } } : result
          },
          runCommand: (node, act, signal) =>
            this.#change(`ssh ${node} ${act}`, () => via(node, () => real.runCommand(node, act, signal))),
        }
      },
    }
  }

  /** The strip has no timer, so only the watchdog turns an outlet on again. */
  strip(device = STRIP): PowerDevice {
    const { world, network } = this.#site
    const strip = world.strips.find(({ name }) => name === device.strip) as Strip
    const outletOf = (name: string) => strip.outlets[device.outlet ?? Number(name)] as Outlet
    const read = (outlet: string): OutletReading => {
      const { on, watts, onDurationMs, alias } = readOutlet(world, outletOf(outlet))
      const onForMs = (device.driver === 'kasa' && onDurationMs) || undefined
      const timer = device.hasTimer ? 'part-of-off' : undefined
      return {
        outlet,
        state: on ? 'on' : 'off',
        onForMs,
        timer,
        ...(device.hasMeter && { watts }),
        ...(device.hasNames && { alias }),
      }
    }
    const all = () => (device.outlet === undefined ? strip.outlets.map(({ index }) => read(`${index}`)) : [read('')])
    const refuse = (code: DeviceErrorCode, sentence: string) =>
      ({ ok: false, error: { code, sentence, mayHaveTakenEffect: false } }) as const
    const reach = <T>(work: () => T): DeviceOutcome<T> =>
      isStripReachable(world, strip) && network.reaches(device.address) && !network.drops(this.home, device.address)
        ? { ok: true, value: work() }
        : refuse('unreachable', 'No route.')
    const reachOutlet = <T>(outlet: string, work: () => T): DeviceOutcome<T> =>
      outletOf(outlet) === undefined ? refuse('no-such-outlet', `There is no outlet ${outlet}.`) : reach(work)
    const turn = (outlet: string, on: boolean, onAfterSeconds?: number) =>
      this.#change(`outlet ${outletOf(outlet)?.hosts[0]?.name} ${on ? 'on' : 'off'}`, () =>
        reachOutlet(outlet, () => {
          if (device.hasTimer) clearTimers(outletOf(outlet))
          if (onAfterSeconds !== undefined) armTimer(world, outletOf(outlet), onAfterSeconds * 1000, true)
          sendRelayCommand(world, outletOf(outlet), on)
          return withoutMeter(read(outlet))
        }),
      )
    // Kasa needs a request of its own for each meter, which only `read` and `readAll` send.
    const withoutMeter = (reading: OutletReading) =>
      device.driver === 'kasa' ? { ...reading, watts: undefined } : reading
    const identify = () => ({
      deviceId: `${strip.deviceId}${device.outlet ?? ''}`,
      model: 'strip',
      outlets: all().map(withoutMeter),
    })
    return {
      name: device.name,
      driver: device.driver,
      identify: () => this.#readSlowly(() => reach(identify)),
      readAll: () => this.#readSlowly(() => reach(all)),
      read: (outlet) => this.#readSlowly(() => reachOutlet(outlet, () => read(outlet))),
      turnOff: (outlet, _signal, _withinMs, onAfterSeconds) => turn(outlet, false, onAfterSeconds),
      arm: device.hasTimer ? () => this.#read(() => reach(() => undefined)) : undefined,
      turnOn: (outlet) => turn(outlet, true),
      close: async () => {},
    }
  }

  /** Reads take no time, which makes a night several times cheaper. */
  async #read<T>(work: () => T): Promise<Awaited<T>> {
    return this.isAlive ? await this.#site.atThisMoment(work) : NEVER
  }

  /** While the network is slow, the reply is out of date when it arrives. */
  async #readSlowly<T>(work: () => T): Promise<Awaited<T>> {
    const { delayMs } = this.#site.network
    const reply = await this.#read(work)
    return delayMs === 0 ? reply : await this.clock.arrive(delayMs, () => reply)
  }

  /** The site judges each change as it leaves, and may kill the process before it leaves or before its reply is back. */
  async #change<T>(what: string, work: () => T): Promise<Awaited<T>> {
    const site = this.#site
    if (this.isAlive) site.reach('before-change')
    if (!this.isAlive) return NEVER
    site.sent(what)
    return await this.clock.arrive(WRITE_MS, () => {
      const result = site.atThisMoment(work)
      site.reach('before-reply')
      return result
    })
  }

  async #serve(host: string, request: ApiRequest): Promise<Reply> {
    const { target, body } = encodeRequest(request)
    const incoming = {
      url: target,
      method: request.method,
      headers: {
        authorization: `PVEAPIToken=${LAB_API_TOKEN.id}=${LAB_API_TOKEN.secret}`,
        'content-type': 'application/x-www-form-urlencoded',
      },
      [Symbol.iterator]: () => (body === undefined ? [] : [Buffer.from(body)]).values(),
    }
    const reply = { status: 0, reason: '', text: '' }
    let isPacked = false
    let onClose = () => {}
    const response = {
      once: (_event: 'close', run: () => void) => (onClose = run),
      writeHead: (status: number, reason: string, headers: object) => {
        Object.assign(reply, { status, reason })
        isPacked = 'Content-Encoding' in headers
      },
      end: (bytes: Buffer) => (reply.text = String(isPacked ? gunzipSync(bytes) : bytes)),
    }
    await this.#site.api.serve(
      host,
      incoming as unknown as IncomingMessage,
      response as unknown as ServerResponse,
      () => true,
    )
    onClose()
    if (request.path.endsWith('/journal') && reply.status === 200)
      this.#site.journalReadAtMs.set(`${request.params?.node}`, this.#site.time.nowMs)
    return reply
  }

  #probe(address: string, kind: ProbeKind, { port = 0, path = '' }: PortSettings = {}): SimulatedProbeResult {
    const { world, cluster, network, probed } = this.#site
    const target = `${kind}://${address}:${port}${path}`
    if (kind !== 'icmp') probed.set(target, (probed.get(target) ?? 0) + 1)
    const { node, guest } = findAddressOwner(cluster, address)
    if (!network.hasRoute(address) || network.drops(this.home, address)) return SILENCE
    if (node !== undefined && guest === undefined)
      return simulateProbe(world, node.host, kind === 'https' ? 'http' : kind)
    if (!network.reaches(address)) return SILENCE
    if (guest !== undefined && kind !== 'icmp') return simulatePortProbe(world, cluster, guest, kind, port)
    return guest !== undefined || address === this.#site.surroundings.gateway
      ? { says: 'life', proves: 'kernel' }
      : SILENCE
  }
}
