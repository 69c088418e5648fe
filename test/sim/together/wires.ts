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
import {
  isStripReachable,
  type Outlet,
  readOutlet,
  sendRelayCommand,
  simulateGatewayProbe,
  simulateProbe,
} from '../../../src/lab/world/index.ts'
import type { DeviceOutcome, OutletReading, PowerDevice } from '../../../src/ports/power-device.ts'
import type { Probe } from '../../../src/ports/probe.ts'
import type { NodeAccess } from '../../../src/ports/write-access.ts'
import type { Machine } from '../pair/machine.ts'
import { addressOf, GATEWAY } from './layout.ts'
import type { Site } from './site.ts'

type Process = ReturnType<Machine['process']>
type Reply = { status: number; reason: string; text: string }

const WRITE_MS = 300
const TIMEOUT_MS = 10_000
const NEVER = new Promise<never>(() => {})

/** Replaces the sockets of one process. After the process is killed, nothing is sent or received. */
export class Wires {
  isAlive = true
  readonly clock: Process
  readonly #site: Site

  constructor(site: Site, clock: Process) {
    this.#site = site
    this.clock = clock
  }

  /** Stands in for `Endpoint.callText`, and asks the lab's Proxmox API. */
  async call(endpoint: string, request: ApiRequest, { signal }: CallOptions): ReturnType<Endpoint['callText']> {
    const { clock } = this
    const host = this.#site.world.hosts.find(({ name }) => endpoint.includes(`${addressOf(name)}:`))
    const fail = (code: ApiFailure, why: string, mayHaveArrived = false) =>
      ({ ok: false, code, sentence: `${host?.name} ${why}.`, at: clock.now(), mayHaveArrived }) as const
    if (signal?.aborted) return fail('aborted', 'was not asked')
    const isWrite = request.method !== 'GET' && !request.path.endsWith('/agent/ping')
    const serve = () => (host?.state === 'up' ? this.#serve(host.name, request) : undefined)
    const { node: _, vmid: __, ...params } = request.params ?? {}
    const what = [formatApiRequest(request), ...Object.entries(params).map((pair) => pair.join('='))].join(' ')
    const reply = await (isWrite && host?.state === 'up' ? this.#change(what, serve) : this.#read(serve))
    if (reply === undefined) {
      await clock.sleep(TIMEOUT_MS, signal)
      return fail(signal?.aborted ? 'aborted' : 'timeout', 'sent no reply')
    }
    const { status, text } = reply
    if (status !== 200) {
      const raw = { ...reply, ok: true, contentType: '', wireBytes: 0, droppedBytes: 0 } as const
      const { code, sentence } = classifyErrorResponse(raw, request.method, (each) => each)
      return fail(code, sentence, status === 500 && code !== 'no-quorum')
    }
    const at = clock.now()
    return { ok: true, value: { text, droppedBytes: 0, at, clockS: at.wallMs / 1000, clockOursS: at.wallMs / 1000 } }
  }

  /** Stands in for `UpsPoller.look`. */
  readUps(): ReturnType<UpsPoller['inspect']> {
    const { world, ups } = this.#site
    return this.#read(() => {
      const variables = buildNutVariables(world, ups)
      return buildUpsReading(
        { ups: ups.name, at: this.clock.now(), connection: 1 },
        variables['ups.status'] ?? '',
        variables,
      )
    })
  }

  /** The probe replies immediately, because the deadline of a round is a real timer. */
  icmp(): Probe {
    return {
      kind: 'icmp',
      round: async (targets) =>
        targets.map(({ id, address }) => {
          const outcome = this.#answersPing(address) ? 'life' : 'silence'
          return { id, outcome, proves: outcome === 'life' ? 'kernel' : 'none', durationMs: 1, detail: outcome }
        }),
      close: async () => {},
    }
  }

  ssh(): NodeAccess {
    const { nodes } = this.#site
    return {
      updater: (cluster) => {
        const real = nodes.updater(cluster)
        return {
          cluster,
          inspect: (...args) => this.#read(() => real.inspect(...args)),
          check: (...args) => this.#read(() => real.check(...args)),
          runAction: (node, action, signal) => {
            const detail =
              action.do === 'maintenance' ? ` ${action.enable ? 'enable' : 'disable'} ${action.target}` : ''
            return this.#change(`ssh ${node} ${action.do}${detail}`, () => real.runAction(node, action, signal))
          },
        }
      },
      shell: (cluster) => {
        const real = nodes.shell(cluster)
        return {
          ...real,
          inspect: (...args) => this.#read(() => real.inspect(...args)),
          runCommand: (node, act, signal) =>
            this.#change(`ssh ${node} ${act}`, () => real.runCommand(node, act, signal)),
        }
      },
    }
  }

  /** The strip has no timer, so only the watchdog turns an outlet on again. */
  strip(): PowerDevice {
    const { world, strip } = this.#site
    const outletOf = (name: string) => strip.outlets[Number(name)] as Outlet
    const read = (outlet: string): OutletReading => {
      const { on, watts } = readOutlet(world, outletOf(outlet))
      return { outlet, state: on ? 'on' : 'off', watts }
    }
    const all = () => strip.outlets.map(({ index }) => read(`${index}`))
    const reach = <T>(work: () => T): DeviceOutcome<T> =>
      isStripReachable(world, strip)
        ? { ok: true, value: work() }
        : { ok: false, error: { code: 'unreachable', sentence: 'No route.', mayHaveTakenEffect: false } }
    const turn = (outlet: string, on: boolean) =>
      this.#change(`outlet ${outletOf(outlet).hosts[0]?.name} ${on ? 'on' : 'off'}`, () =>
        reach(() => {
          sendRelayCommand(world, outletOf(outlet), on)
          return read(outlet)
        }),
      )
    return {
      name: 'strip',
      driver: 'kasa',
      identify: () => this.#read(() => reach(() => ({ deviceId: strip.deviceId, model: 'strip', outlets: all() }))),
      readAll: () => this.#read(() => reach(all)),
      read: (outlet) => this.#read(() => reach(() => read(outlet))),
      turnOff: (outlet) => turn(outlet, false),
      turnOn: (outlet) => turn(outlet, true),
      close: async () => {},
    }
  }

  /** Reads take no time, which makes a night several times cheaper. */
  async #read<T>(work: () => T): Promise<Awaited<T>> {
    return this.isAlive ? await this.#site.atThisMoment(work) : NEVER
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
    return reply
  }

  #answersPing(address: string): boolean {
    const { world, cluster } = this.#site
    if (address === GATEWAY) return simulateGatewayProbe(world).says === 'life'
    const guest = cluster.guests.find(({ addresses }) => addresses.includes(address))
    const host = world.hosts.find(({ name }) =>
      guest === undefined ? addressOf(name) === address : name === guest.node,
    )
    const lives = guest === undefined || (guest.running && guest.system?.frozen === undefined)
    return lives && host !== undefined && simulateProbe(world, host, 'icmp').says === 'life'
  }
}
