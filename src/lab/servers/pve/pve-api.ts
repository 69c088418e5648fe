import type { IncomingMessage, ServerResponse } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { canReceiveMessages } from '../../world/cluster/membership.ts'
import { scheduleClusterSteps } from '../../world/cluster/schedule.ts'
import { type ClusterNode, findNode, type World } from '../../world/index.ts'
import { AccessControl } from './access-control.ts'
import { type ApiCall, ResultWithCallback } from './api-call.ts'
import { checkPermission, PveAuthenticator } from './auth.ts'
import { NO_PVE_FAULTS, type PveFaults } from './faults.ts'
import { type Reply, readParameters, sendMalformed, sendReply, toErrorReply, toSuccessReply } from './http-codec.ts'
import { PveHttpError } from './http-error.ts'
import { NodeCertificates } from './node-certificates.ts'
import type { NodeWallClock } from './node-wall-clock.ts'
import { DEFAULT_PVE_DELAYS, type PveDelays, type PveOptions } from './options.ts'
import { API_SCHEMA, type ApiParameters, checkParameters } from './parameters.ts'
import { findRoute, type Route } from './routes.ts'
import { requireClusterFileSystem, requirePvedaemon } from './service-handlers.ts'

const API_PATH_PREFIX = '/api2/json'
const MAX_RECORDED_CALLS = 2_000

/** The lab state and callbacks that the emulated API uses. */
export type PveEnvironment = {
  readonly world: World
  readonly wallClock: NodeWallClock
  readonly advanceToNow: () => void
  /** Called after a request has changed the simulated world. */
  readonly onWorldChange: () => void
}

export type RecordedCall = {
  readonly node: string
  readonly httpMethod: string
  readonly path: string
  readonly status: number
}

type PreparedReply = {
  readonly reply: Reply
  readonly isJournalResponse: boolean
  readonly isFromPvedaemon?: boolean
  readonly run?: () => void
}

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
  readonly accessControl: AccessControl
  readonly #faults = new Map<string, PveFaults>()
  readonly #stopController = new AbortController()
  readonly #recordedCalls: RecordedCall[] = []

  constructor(environment: PveEnvironment, options: PveOptions) {
    this.#environment = environment
    this.#delays = { ...DEFAULT_PVE_DELAYS, ...options.delays }
    const nowS = () => environment.wallClock.toUnixSeconds(environment.world.nowMs)
    this.accessControl = new AccessControl(nowS)
    this.#authenticator = new PveAuthenticator(options, this.accessControl, this.#delays, nowS)
    this.#certificates = new NodeCertificates(environment.world, options)
  }

  /** Returns the certificate that a host presents, in PEM form. */
  getCertificate(host: string): string {
    const { builtIn, custom } = this.#certificates.get(host)
    return custom ?? builtIn
  }

  /** Sets the faults to inject into a node's API, replacing any previous ones. Pass `{}` to clear all faults. */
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

  /**
   * Serves a request to `host`. No response is sent if the host stops responding while the request is being handled.
   */
  async serve(
    host: string,
    request: IncomingMessage,
    response: ServerResponse,
    isResponding: () => boolean,
  ): Promise<void> {
    this.#environment.advanceToNow()
    const faults = this.#faults.get(host) ?? NO_PVE_FAULTS
    const url = new URL(request.url ?? '/', 'https://lab.invalid')
    const path = url.pathname.slice(API_PATH_PREFIX.length)
    const faultsApply = path.startsWith(faults.only)
    const {
      reply,
      isJournalResponse,
      isFromPvedaemon = false,
      run,
    } = await this.#prepareReply(host, request, url, path, faultsApply ? faults : NO_PVE_FAULTS)
    if (run !== undefined) response.once('close', run)
    if (faultsApply && faults.responseDelayMs > 0) await this.#wait(faults.responseDelayMs)
    if (this.#stopController.signal.aborted || response.destroyed || !isResponding()) return
    this.#recordCall({ node: host, httpMethod: request.method ?? '', path, status: reply.status })
    if (!faultsApply || faults.responseMode === 'as-usual' || faults.responseMode === 'unauthorized') {
      const nodeTimeMs = this.#environment.wallClock.toUnixMs(
        this.#environment.world.nowMs,
        findNode(this.#environment.world, host)?.node,
      )
      const compressed = isJournalResponse && reply.status === 200
      sendReply(request, response, reply, { compressed, nodeTimeMs, isFromPvedaemon })
    } else if (faults.responseMode !== 'silent') {
      sendMalformed(response, faults.responseMode, reply)
    }
  }

  async #prepareReply(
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
      const requestParameters = await readParameters(request, url)
      requireClusterFileSystem(found.node)
      const isWrite = request.method !== 'GET'
      if (faults.responseMode === 'unauthorized') throw new PveHttpError(401, 'permission denied - invalid PVE ticket')
      if (path === '/access/ticket')
        return {
          reply: toSuccessReply(this.#handleTicketRequest(request, requestParameters), false),
          isJournalResponse: false,
        }
      const caller = this.#authenticator.caller(request.headers, isWrite)
      if (path === '/access/permissions') {
        const grants = Object.entries(caller.grants).map(([aclPath, privileges]) => [
          aclPath,
          Object.fromEntries(privileges.map((privilege) => [privilege, 1])),
        ])
        return { reply: toSuccessReply(Object.fromEntries(grants), false), isJournalResponse: false }
      }
      if (path.startsWith('/access/')) {
        if (path.startsWith('/access/users')) requirePvedaemon(found.node)
        const data = this.accessControl.serve(
          request.method ?? '',
          path,
          requestParameters,
          caller,
          found.cluster.version,
        )
        return { reply: toSuccessReply(data, false), isJournalResponse: false }
      }
      const route = findRoute(request.method, path)
      if (route === undefined) throw new PveHttpError(501, `Method '${request.method} ${path}' not implemented`)
      const version = faults.version ?? found.cluster.version
      const parameters = { ...requestParameters, ...decodePathParameters(route.pathParameters) }
      checkPermission(getRequiredPermission(route, version), parameters, caller)
      const node = this.#resolveTargetNode(found.node, path, route, parameters)
      if (route.method.protected) requirePvedaemon(route.method.proxyto === 'node' ? node : found.node)
      checkParameters(route.path, route.method, parameters, version)
      const { world, wallClock } = this.#environment
      const { cluster } = found
      const call: ApiCall = {
        world,
        cluster,
        node,
        wallClock,
        version,
        parameters,
        caller,
        delays: this.#delays,
        faults,
        tokenPolicy: this.accessControl.tokenPolicy,
      }
      const result = route.handler({ ...call, certificates: this.#certificates.get(node.name) })
      if (isWrite) this.#applyWrites()
      const isJournalResponse = route.path.endsWith('/journal')
      const isFromPvedaemon = Boolean(route.method.protected)
      if (!(result instanceof ResultWithCallback))
        return { reply: toSuccessReply(result, isJournalResponse), isJournalResponse, isFromPvedaemon }
      return {
        reply: toSuccessReply(result.data, false),
        isJournalResponse,
        isFromPvedaemon,
        run: () => this.#runDeferredEffect(result),
      }
    } catch (error) {
      if (!(error instanceof PveHttpError)) throw error
      if (error.afterMs > 0) await this.#wait(error.afterMs)
      return { reply: toErrorReply(error), isJournalResponse: false }
    }
  }

  #runDeferredEffect(result: ResultWithCallback): void {
    if (this.#stopController.signal.aborted) return
    this.#environment.advanceToNow()
    result.run()
    this.#applyWrites()
  }

  /**
   * Runs the simulation after a write request, so that the request's immediate effects are visible before the response
   * is sent.
   */
  #applyWrites(): void {
    scheduleClusterSteps(this.#environment.world)
    this.#environment.advanceToNow()
    this.#environment.onWorldChange()
  }

  #handleTicketRequest(request: IncomingMessage, requestParameters: ApiParameters) {
    const method = API_SCHEMA['/access/ticket']?.[request.method ?? '']
    if (method === undefined) return null
    checkParameters('/access/ticket', method, requestParameters, '9.2')
    const { username = '', password = '', realm } = requestParameters
    const user = username.includes('@') ? username : `${username}@${realm ?? 'pam'}`
    return this.#authenticator.createTicket(user, password, requestParameters['tfa-challenge'])
  }

  /**
   * Returns the node that handles a request. Most routes under `/nodes/{node}` are proxied over the cluster network.
   */
  #resolveTargetNode(receivingNode: ClusterNode, path: string, route: Route, parameters: ApiParameters): ClusterNode {
    const name = parameters.node
    if (!route.path.startsWith('/nodes/{node}') || name === undefined || name === receivingNode.name)
      return receivingNode
    const found = findNode(this.#environment.world, name)
    const receivingEntry = findNode(this.#environment.world, receivingNode.name)
    if (found === undefined || found.cluster !== receivingEntry?.cluster) {
      const reason = `failed to get address info for: ${name}: Name or service not known`
      throw new PveHttpError(500, `hostname lookup '${name}' failed - ${reason}`)
    }
    // A Wake-on-LAN request is not proxied, because the node that received it sends the magic packet itself.
    if (route.path === '/nodes/{node}/wakeonlan') return receivingNode
    // Routes that are not proxied work even if the target node is unreachable. The RRD routes are an example, because
    // every node stores the RRD data of the whole cluster.
    if (route.method.proxyto !== 'node') return found.node
    // pveproxy waits without blocking its other requests (`proxy_request` in PVE/APIServer/AnyEvent.pm).
    if (this.#isAcceptingSilently(found.node, path))
      throw new PveHttpError(596, 'Connection timed out', { afterMs: this.#delays.proxyTimeoutMs })
    if (
      !canReceiveMessages(found.cluster, receivingNode, found.node) ||
      !canReceiveMessages(found.cluster, found.node, receivingNode)
    ) {
      throw new PveHttpError(595, 'No route to host', { afterMs: this.#delays.unreachableNodeDelayMs })
    }
    if (found.node.host.isWebServiceBroken) throw new PveHttpError(595, 'Connection refused')
    requireClusterFileSystem(found.node)
    return found.node
  }

  #isAcceptingSilently({ name, host }: ClusterNode, path: string): boolean {
    const { responseMode, only } = this.#faults.get(name) ?? NO_PVE_FAULTS
    return !host.isNetworkDown && (host.state === 'wedged' || (responseMode === 'silent' && path.startsWith(only)))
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
function getRequiredPermission({ path, method }: Route, version: string) {
  return path.includes('/agent/') && !version.startsWith('9')
    ? ['perm', '/vms/{vmid}', ['VM.Monitor']]
    : method.permissions
}

function decodePathParameters(pathParameters: Readonly<Record<string, string>>): Record<string, string> {
  try {
    return Object.fromEntries(Object.entries(pathParameters).map(([name, value]) => [name, decodeURIComponent(value)]))
  } catch {
    throw new PveHttpError(400, 'invalid path')
  }
}
