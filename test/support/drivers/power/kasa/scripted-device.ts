import { randomBytes } from 'node:crypto'
import {
  createServer as createHttp,
  type Server as HttpServer,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import { type AddressInfo, createServer as createTcp, type Socket, type Server as TcpServer } from 'node:net'
import type { KasaCredentials } from '../../../../../src/drivers/power/kasa/transports/account.ts'
import {
  decrypt,
  deriveKeys,
  encrypt,
  type KlapKeys,
} from '../../../../../src/drivers/power/kasa/transports/klap/cipher.ts'
import {
  authHash,
  clientProof,
  type KlapVersion,
  serverProof,
} from '../../../../../src/drivers/power/kasa/transports/klap/hash.ts'
import { readFrame, xorFrame } from '../../../../../src/drivers/power/kasa/transports/legacy/cipher.ts'

export type Stage = 'handshake1' | 'handshake2' | 'request' | 'legacy'

/** A fault that replaces the proper reply to one message. The device still executes the request. */
export type ScriptedFault =
  | 'no-reply'
  | 'hang-up'
  | 'garbage'
  | 'cut'
  | 'wrong-signature'
  | 'not-json'
  | 'doubled'
  | 'flood'
  | 'mismatch'
  | 'ends-session'
  | { readonly status: number }

type Json = Record<string, unknown>

/** A minimal fake Kasa device for client tests, with scriptable faults. */
export class ScriptedDevice {
  readonly deviceId = '8006AAAABBBBCCCCDDDDEEEEFFFF00001111AB12'
  readonly receivedRequests: Json[] = []
  readonly paths: string[] = []
  readonly cookies: (string | undefined)[] = []
  readonly states = [1, 1, 1, 1, 1, 1]
  credentials: KasaCredentials = { username: 'user@example.com', password: 'sesame-open' }
  version: KlapVersion = 'v2'
  cookieTimeoutSeconds = 86_400
  /** Overrides the reply to a message. If it returns undefined, the default reply is sent. */
  respond: (message: Json) => Json | undefined = () => undefined
  sysinfo: () => Json = () => this.buildPowerStripSysinfo()
  httpPort = 0
  legacyPort = 0
  handshakeCount = 0
  legacyRequestCount = 0
  unansweredCount = 0
  readonly #queuedFaults = new Map<Stage, (ScriptedFault | 'ok')[]>()
  readonly #permanentFaults = new Map<Stage, ScriptedFault>()
  readonly #sockets = new Set<Socket>()
  #http: HttpServer | undefined
  #legacy: TcpServer | undefined
  #session: { localSeed: Buffer; remote: Buffer; authHash: Buffer; keys: KlapKeys; cookie: string } | undefined

  static async start(): Promise<ScriptedDevice> {
    const device = new ScriptedDevice()
    await device.startKlapServer()
    await device.startLegacyServer()
    await device.stopLegacyServer()
    return device
  }

  /** Queues faults for the next messages of a protocol stage, one fault per message. `ok` produces a normal reply. */
  script(stage: Stage, ...faults: (ScriptedFault | 'ok')[]): void {
    this.#queuedFaults.set(stage, [...(this.#queuedFaults.get(stage) ?? []), ...faults])
  }

  alwaysFail(stage: Stage, fault: ScriptedFault): void {
    this.#permanentFaults.set(stage, fault)
  }

  buildPowerStripSysinfo(): Json {
    const children = this.states.map((state, index) => ({
      id: `${this.deviceId}0${index}`,
      alias: `socket ${index}`,
      state,
    }))
    const firmware = { hw_ver: '2.0', sw_ver: '1.1.2 Build 241220 Rel.171333', feature: 'TIM:ENE' }
    const identity = { model: 'HS300(US)', alias: 'rack', deviceId: this.deviceId }
    return { ...identity, ...firmware, child_num: children.length, children, err_code: 0 }
  }

  async startKlapServer(): Promise<void> {
    this.#http = createHttp((request, response) => void this.#onHttp(request, response))
    this.httpPort = await this.#listen(this.#http, this.httpPort)
  }

  async stopKlapServer(): Promise<void> {
    await this.#close(this.#http)
    this.#session = undefined
  }

  async startLegacyServer(): Promise<void> {
    this.#legacy = createTcp((socket) => this.#onLegacy(socket))
    this.legacyPort = await this.#listen(this.#legacy, this.legacyPort)
  }

  async stopLegacyServer(): Promise<void> {
    await this.#close(this.#legacy)
  }

  async stop(): Promise<void> {
    if (this.#http?.listening) await this.stopKlapServer()
    if (this.#legacy?.listening) await this.stopLegacyServer()
  }

  async #listen(server: HttpServer | TcpServer, port: number): Promise<number> {
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket)
      socket.on('close', () => this.#sockets.delete(socket)).on('error', () => {})
    })
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
    return (server.address() as AddressInfo).port
  }

  async #close(server: HttpServer | TcpServer | undefined): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    await new Promise((resolve) => server?.close(resolve))
  }

  #nextFault(stage: Stage): ScriptedFault | 'ok' {
    const fault = this.#queuedFaults.get(stage)?.shift() ?? this.#permanentFaults.get(stage) ?? 'ok'
    if (fault === 'no-reply') this.unansweredCount += 1
    return fault
  }

  async #onHttp(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = Buffer.concat(await request.toArray())
    const path = request.url ?? ''
    this.paths.push(path)
    this.cookies.push(request.headers.cookie)
    const stage = /^\/app\/(handshake1|handshake2|request)/.exec(path)?.[1] as Stage
    const fault = this.#nextFault(stage)
    if (stage === 'handshake1') this.#handshake1(body, response, fault)
    else if (stage === 'handshake2') this.#handshake2(body, response, fault)
    else this.#request(body, path, request, response, fault)
  }

  #handshake1(localSeed: Buffer, response: ServerResponse, fault: ScriptedFault | 'ok'): void {
    this.handshakeCount += 1
    const remote = randomBytes(16)
    const auth = authHash(this.version, this.credentials)
    const cookie = `TP_SESSIONID=${randomBytes(8).toString('hex').toUpperCase()}`
    this.#session = { localSeed, remote, authHash: auth, keys: deriveKeys(localSeed, remote, auth), cookie }
    response.setHeader('Set-Cookie', `${cookie};TIMEOUT=${this.cookieTimeoutSeconds}`)
    const proof = fault === 'mismatch' ? randomBytes(32) : serverProof(this.version, localSeed, remote, auth)
    this.#reply(response, fault, Buffer.concat([remote, proof]))
  }

  #handshake2(body: Buffer, response: ServerResponse, fault: ScriptedFault | 'ok'): void {
    const session = this.#session
    const validAuth =
      session !== undefined && clientProof(this.version, session.localSeed, session.remote, session.authHash)
    this.#reply(response, validAuth !== false && body.equals(validAuth) ? fault : { status: 403 }, Buffer.alloc(0))
  }

  #request(
    body: Buffer,
    path: string,
    request: IncomingMessage,
    response: ServerResponse,
    fault: ScriptedFault | 'ok',
  ): void {
    const seq = Number(/seq=(-?\d+)$/.exec(path)?.[1])
    const session = this.#session
    const validAuth = session !== undefined && request.headers.cookie === session.cookie
    const decrypted = validAuth ? decrypt(session.keys, seq, body) : undefined
    if (!validAuth || decrypted?.ok !== true) {
      this.#reply(response, { status: 403 }, body)
      return
    }
    const text = this.#execute(decrypted.text)
    if (fault === 'ends-session') this.#session = undefined
    const encrypted = encrypt(session.keys, seq, fault === 'not-json' ? 'no { json' : text)
    if (fault === 'wrong-signature') encrypted[0] = (encrypted[0] as number) ^ 1
    this.#reply(response, fault, encrypted)
  }

  #reply(response: ServerResponse, fault: ScriptedFault | 'ok', body: Buffer): void {
    const socket = response.socket as Socket
    if (typeof fault === 'object') response.writeHead(fault.status).end()
    else if (fault === 'hang-up') socket.destroy()
    else if (fault === 'flood') response.writeHead(200).end(Buffer.alloc(4_000_000))
    else if (fault === 'garbage') socket.end('\x00\x01 this is not HTTP\r\n\r\n')
    else if (fault === 'cut') {
      response.writeHead(200, { 'Content-Length': body.length + 16 })
      response.write(body, () => socket.destroySoon())
    } else if (fault === 'doubled') {
      const rawResponse = Buffer.concat([
        Buffer.from(`HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n`),
        body,
      ])
      socket.write(Buffer.concat([rawResponse, rawResponse]))
    } else if (fault !== 'no-reply') response.writeHead(200, { 'Content-Length': body.length }).end(body)
  }

  #onLegacy(socket: Socket): void {
    let received: Buffer = Buffer.alloc(0)
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      const frame = readFrame(received, 65_536)
      if (frame.kind !== 'complete') return
      this.legacyRequestCount += 1
      const fault = this.#nextFault('legacy')
      const reply = xorFrame(this.#execute(frame.text))
      if (fault === 'no-reply') return
      if (fault === 'hang-up') socket.destroy()
      else if (fault === 'garbage') socket.end(Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'))
      else if (fault === 'cut') socket.end(reply.subarray(0, reply.length >> 1))
      else if (fault === 'not-json') socket.end(xorFrame('no { json'))
      else if (fault === 'doubled') socket.end(Buffer.concat([reply, reply]))
      else this.#writeInPieces(socket, reply)
    })
  }

  #writeInPieces(socket: Socket, reply: Buffer): void {
    socket.setNoDelay(true)
    const [first, second] = [reply.subarray(0, 3), reply.subarray(3)]
    socket.write(first, () => setImmediate(() => socket.write(second)))
  }

  #execute(text: string): string {
    const message = JSON.parse(text) as Json
    this.receivedRequests.push(message)
    return JSON.stringify(this.respond(message) ?? this.#defaultReply(message))
  }

  #defaultReply(message: Json): Json {
    const { context, system, emeter, count_down: countDown } = message as Record<string, Json | undefined>
    const ids = context?.child_ids as string[] | undefined
    const index = ids === undefined ? -1 : Number(ids[0]?.slice(-2))
    if (system?.get_sysinfo !== undefined) return { system: { get_sysinfo: this.sysinfo() } }
    if (system?.set_relay_state !== undefined) {
      const { state } = system.set_relay_state as { state: number }
      // Like a real power strip, switch all outlets if the command has no `context` field.
      for (const outletIndex of this.states.keys())
        if (index === -1 || index === outletIndex) this.states[outletIndex] = state
      return { system: { set_relay_state: { err_code: 0 } } }
    }
    if (emeter !== undefined) return { emeter: { get_realtime: { power_mw: 1000 * (index + 1), err_code: 0 } } }
    if (countDown !== undefined) return { count_down: { err_code: -1, err_msg: 'module not support' } }
    return { err_code: -1, err_msg: 'module not support' }
  }
}
