import type { IncomingMessage, ServerResponse } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { receivesFrom } from '../../world/cluster/membership.ts'
import { scheduleClusterSteps } from '../../world/cluster/touch.ts'
import { type ClusterNode, findNode, type World } from '../../world/index.ts'
import { checkPermission, PveAuthenticator } from './access.ts'
import { AccessControl } from './access-control.ts'
import { type ApiCall, ResultWithEffect } from './call.ts'
import { NO_PVE_FAULTS, type PveFaults } from './faults.ts'
import { NodeCertificates } from './node-certificates.ts'
import { DEFAULT_PVE_DELAYS, type PveDelays, type PveOptions } from './options.ts'
import { API_SCHEMA, type ApiParameters, checkParameters } from './parameters.ts'
import { PveHttpError } from './refusal.ts'
import { findRoute, type Route } from './routes.ts'
import type { NodeWallClock } from './wall.ts'
import { errorReplyOf, type Reply, readParameters, sendMalformed, sendReply, successReply } from './wire.ts'

const API_PATH_PREFIX = '/api2/json'
const MAX_RECORDED_CALLS = 2_000

/** The lab state and callbacks that the emulated API uses. */
export type PveEnvironment = {
  readonly world: World
  readonly wall: NodeWallClock
  readonly catchUp: () => void
  /** Called after a request has changed the simulated world. */
  readonly changed: () => void
}

export type RecordedCall = {
  readonly node: string
  readonly verb: string
  readonly path: string
  readonly status: number
}

type PreparedReply = { readonly reply: Reply; readonly isJournal: boolean; readonly run?: () => void }

/**
 * Emulates the Proxmox API of every node in the lab. Each node responds from its own view of the cluster, and proxies
 * requests that concern other nodes.
 */
export class PveApi {
  readonly #environment: PveEnvironment
  readonly #delays: PveDelays
  readonly #authenticator: PveAuthenticator
  readonly #certificates: NodeCertificates
  /** The users, roles, ACL entries and tokens that can be changed through the API. */
  readonly accessControl = new AccessControl()
  readonly #faults = new Map<string, PveFaults>()
  readonly #stopController = new AbortController()
  readonly #recordedCalls: RecordedCall[] = []

  constructor(site: PveEnvironment, options: PveOptions) {
    this.#environment = site
    this.#delays = { ...DEFAULT_PVE_DELAYS, ...options.delays }
    const nowS = () => site.wall.s(site.world.nowMs)
    this.#authenticator = new PveAuthenticator(options, this.accessControl, this.#delays, nowS)
    this.#certificates = new NodeCertificates(site.world, options)
  }

  /** Returns the certificate that a host presents, in PEM form. */
  certificateOf(host: string): string {
    const { own, custom } = this.#certificates.of(host)
    return custom ?? own
  }

  /** Replaces the faults of a node's API. Pass `{}` to clear them. */
  setFaults(node: string, faults: Partial<PveFaults>): void {
    this.#faults.set(node, { ...NO_PVE_FAULTS, ...faults })
  }

  /** Returns the most recent requests, oldest first. */
  calls(): readonly RecordedCall[] {
    return this.#recordedCalls
  }

  /** Stops the API. Pending requests get no response. */
  stop(): void {
    this.#stopController.abort()
  }

  /** Serves a request to `host`. No response is sent if the host has stopped responding in the meantime. */
  async serve(host: string, request: IncomingMessage, response: ServerResponse, answers: () => boolean): Promise<void> {
    this.#environment.catchUp()
    const faults = this.#faults.get(host) ?? NO_PVE_FAULTS
    const url = new URL(request.url ?? '/', 'https://lab.invalid')
    const path = url.pathname.slice(API_PATH_PREFIX.length)
    const hit = path.startsWith(faults.only)
    const { reply, isJournal, run } = await this.#replyTo(host, request, url, path, hit ? faults : NO_PVE_FAULTS)
    if (run !== undefined) response.once('close', run)
    if (hit && faults.slowMs > 0) await this.#wait(faults.slowMs)
    if (this.#stopController.signal.aborted || response.destroyed || !answers()) return
    this.#recordCall({ node: host, verb: request.method ?? '', path, status: reply.status })
    if (!hit || faults.answers === 'as-usual' || faults.answers === 'unauthorized') {
      const clockMs = this.#environment.wall.ms(
        this.#environment.world.nowMs,
        findNode(this.#environment.world, host)?.node,
      )
      sendReply(request, response, reply, { packed: isJournal && reply.status === 200, clockMs })
    } else if (faults.answers !== 'silent') {
      sendMalformed(response, faults.answers, reply)
    }
  }

  async #replyTo(
    host: string,
    request: IncomingMessage,
    url: URL,
    path: string,
    faults: PveFaults,
  ): Promise<PreparedReply> {
    try {
      if (!url.pathname.startsWith(`${API_PATH_PREFIX}/`)) throw new PveHttpError(501, `no such file '${url.pathname}'`)
      const found = findNode(this.#environment.world, host)
      if (found === undefined) throw new PveHttpError(401, 'No ticket')
      const given = await readParameters(request, url)
      const writes = request.method !== 'GET'
      if (faults.answers === 'unauthorized') throw new PveHttpError(401, 'permission denied - invalid PVE ticket')
      if (path === '/access/ticket')
        return { reply: successReply(this.#handleTicketRequest(request, given), false), isJournal: false }
      const caller = this.#authenticator.caller(request.headers, writes)
      if (path === '/access/permissions') {
        const grants = Object.entries(caller.grants).map(([at, list]) => [
          at,
          Object.fromEntries(list.map((p) => [p, 1])),
        ])
        return { reply: successReply(Object.fromEntries(grants), false), isJournal: false }
      }
      if (path.startsWith('/access/')) {
        const data = this.accessControl.serve(request.method ?? '', path, given, caller, found.cluster.version)
        return { reply: successReply(data, false), isJournal: false }
      }
      const route = findRoute(request.method, path)
      if (route === undefined) throw new PveHttpError(501, `Method '${request.method} ${path}' not implemented`)
      const version = faults.version ?? found.cluster.version
      const parameters = { ...given, ...decodePathParameters(route.inPath) }
      checkPermission(permissionOf(route, version), parameters, caller)
      const node = this.#resolveTargetNode(found.node, route, parameters)
      checkParameters(route.path, route.method, parameters, version)
      const { world, wall } = this.#environment
      const { cluster } = found
      const call: ApiCall = { world, cluster, node, wall, version, parameters, caller, delays: this.#delays, faults }
      const answer = route.answer({ ...call, certificates: this.#certificates.of(node.name) })
      if (writes) this.#applyWrites()
      const isJournal = route.path.endsWith('/journal')
      if (!(answer instanceof ResultWithEffect)) return { reply: successReply(answer, isJournal), isJournal }
      return { reply: successReply(answer.data, false), isJournal, run: () => this.#runDeferredEffect(answer) }
    } catch (error) {
      if (!(error instanceof PveHttpError)) throw error
      if (error.afterMs > 0) await this.#wait(error.afterMs)
      return { reply: errorReplyOf(error), isJournal: false }
    }
  }

  #runDeferredEffect(answer: ResultWithEffect): void {
    if (this.#stopController.signal.aborted) return
    this.#environment.catchUp()
    answer.run()
    this.#applyWrites()
  }

  /** Applies the immediate effects of a write before the response is sent. */
  #applyWrites(): void {
    scheduleClusterSteps(this.#environment.world)
    this.#environment.catchUp()
    this.#environment.changed()
  }

  #handleTicketRequest(request: IncomingMessage, given: ApiParameters) {
    const method = API_SCHEMA['/access/ticket']?.[request.method ?? '']
    if (method === undefined) return null
    checkParameters('/access/ticket', method, given, '9.2')
    const { username = '', password = '', realm } = given
    const user = username.includes('@') ? username : `${username}@${realm ?? 'pam'}`
    return this.#authenticator.ticket(user, password, given['tfa-challenge'])
  }

  /**
   * Returns the node that handles a request. Most routes under `/nodes/{node}` are proxied over the cluster network.
   */
  #resolveTargetNode(asked: ClusterNode, route: Route, parameters: ApiParameters): ClusterNode {
    const name = parameters.node
    if (!route.path.startsWith('/nodes/{node}') || name === undefined || name === asked.name) return asked
    const found = findNode(this.#environment.world, name)
    const mine = findNode(this.#environment.world, asked.name)
    if (found === undefined || found.cluster !== mine?.cluster) {
      const why = `failed to get address info for: ${name}: Name or service not known`
      throw new PveHttpError(500, `hostname lookup '${name}' failed - ${why}`)
    }
    // A Wake-on-LAN request is not proxied, because the node that received it sends the magic packet itself.
    if (route.path === '/nodes/{node}/wakeonlan') return asked
    // Routes that are not proxied work even if the target node is unreachable. For example, every node stores the RRD
    // data of all nodes.
    if (route.method.proxyto !== 'node') return found.node
    if (!receivesFrom(found.cluster, asked, found.node) || !receivesFrom(found.cluster, found.node, asked)) {
      throw new PveHttpError(595, 'No route to host', { afterMs: this.#delays.unreachableMs })
    }
    return found.node
  }

  async #wait(ms: number): Promise<void> {
    await setTimeout(ms, undefined, { signal: this.#stopController.signal }).catch(() => {})
  }

  #recordCall(call: RecordedCall): void {
    this.#recordedCalls.push(call)
    if (this.#recordedCalls.length > MAX_RECORDED_CALLS) this.#recordedCalls.shift()
  }
}

/** Returns the permission that a route requires. Before version 9, all guest agent routes require VM.Monitor. */
function permissionOf({ path, method }: Route, version: string) {
  return path.includes('/agent/') && !version.startsWith('9')
    ? ['perm', '/vms/{vmid}', ['VM.Monitor']]
    : method.permissions
}

function decodePathParameters(inPath: Readonly<Record<string, string>>): Record<string, string> {
  try {
    return Object.fromEntries(Object.entries(inPath).map(([name, value]) => [name, decodeURIComponent(value)]))
  } catch {
    throw new PveHttpError(400, 'invalid path')
  }
}
