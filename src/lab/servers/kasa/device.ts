import type { Socket } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import type { Strip, World } from '../../world/index.ts'
import { type MalformedResponseKind, NO_FAULTS, type RequestFault, type StripFaults } from './faults.ts'
import type { Model } from './models.ts'
import { parseObject, type RequestContext, type RequestKind } from './reply.ts'
import { BoundedLog, type LoggedQuery, type ProtocolViolation, type ViolationCode } from './violations.ts'

/**
 * The parts of the lab that an emulated device uses. `advanceToNow` runs the simulated events that are due, and
 * `onChange` updates the network sockets to match the simulation.
 */
export type DeviceEnvironment = {
  readonly world: World
  readonly realNowMs: () => number
  readonly randomBytes: (count: number) => Buffer
  advanceToNow(): void
  onChange(): void
}

/** The device's response to a request. `cut` resets the connection. `silence` leaves it open and sends nothing. */
export type DeviceResponse =
  | { readonly kind: 'answer'; readonly text: string; readonly shouldSendTwice: boolean }
  | { readonly kind: 'garbage'; readonly garbage: MalformedResponseKind; readonly text: string }
  | { readonly kind: 'cut' }
  | { readonly kind: 'silence' }

const MAX_LOG_ENTRIES = 500
const MAX_SCHEDULED_FAULTS = 100

/**
 * An emulated device. It holds the injected faults, the request log and the JSON protocol, which all transports share.
 * The device serves one query at a time.
 */
export class Device {
  readonly strip: Strip
  readonly environment: DeviceEnvironment
  readonly model: Model
  faults: StripFaults = { ...NO_FAULTS }
  readonly violations = new BoundedLog<ProtocolViolation>(MAX_LOG_ENTRIES)
  readonly queries = new BoundedLog<LoggedQuery>(MAX_LOG_ENTRIES)
  /** The start time of each request, including handshakes, in milliseconds of real time. */
  readonly requestStartTimes = new BoundedLog<number>(MAX_LOG_ENTRIES)
  /** The number of delayed commands that the client cancelled by resetting its connection. */
  cancelledCommandCount = 0
  #scheduledFaults: { remainingCount: number; readonly fault: RequestFault }[] = []
  #busy = false

  constructor(strip: Strip, site: DeviceEnvironment, model: Model) {
    this.model = model
    this.strip = strip
    this.environment = site
  }

  scheduleFault(fault: RequestFault): void {
    if (this.#scheduledFaults.length >= MAX_SCHEDULED_FAULTS) throw new RangeError('too many faults are scheduled')
    this.#scheduledFaults.push({ remainingCount: fault.count, fault })
  }

  clearScheduledFaults(): void {
    this.#scheduledFaults = []
  }

  recordViolation(code: ViolationCode, detail: string): void {
    this.violations.add({ atMs: this.environment.world.nowMs, strip: this.strip.name, code, detail })
  }

  /**
   * Locks the device while it serves one request, and returns a function that unlocks it. Returns undefined if the
   * device is already serving another request.
   */
  tryLock(): (() => void) | undefined {
    this.requestStartTimes.add(this.environment.realNowMs())
    if (this.#busy) {
      this.recordViolation('concurrent-query', 'a request came while another was in progress')
      return undefined
    }
    this.#busy = true
    let left = false
    return () => {
      if (left) return
      left = true
      this.#busy = false
    }
  }

  /**
   * Executes a decrypted request and applies any scheduled fault. `client` is the connection on which the request
   * arrived.
   */
  async query(text: string, transport: string, client: Socket): Promise<DeviceResponse> {
    const request = parseObject(text)
    if (request === undefined) {
      this.recordViolation('malformed-request', 'a request that is not a JSON object')
      return { kind: 'answer', text: '{"err_code":-2,"err_msg":"invalid json"}', shouldSendTwice: false }
    }
    const { dialect } = this.model
    const { kind, ...summary } = dialect.summarize(this.strip, request)
    const fault = this.#nextFault(kind)
    if (fault?.kind === 'held-command' && (await watchForConnectionReset(client, fault.delayMs))) {
      this.cancelledCommandCount += 1
      return { kind: 'silence' }
    }
    if (this.faults.responseDelayMs > 0) await setTimeout(this.faults.responseDelayMs)
    this.environment.advanceToNow()
    this.queries.add({
      atMs: this.environment.world.nowMs,
      realNowMs: this.environment.realNowMs(),
      transport,
      ...summary,
    })
    if (fault?.kind === 'lose-command') return { kind: fault.failureMode ?? 'cut' }
    if (fault?.kind === 'error-answer') return jsonResponse(dialect.error(request, fault.errCode, fault.errMsg))
    const reply = JSON.stringify(dialect.handleRequest(this.#requestContext(fault), request))
    this.environment.onChange()
    switch (fault?.kind) {
      case 'lose-answer':
        return { kind: fault.failureMode ?? 'cut' }
      case 'late-command':
        return { kind: 'cut' }
      case 'garbage-answer':
        return { kind: 'garbage', garbage: fault.garbage, text: reply }
      default:
        return { kind: 'answer', text: reply, shouldSendTwice: fault?.kind === 'double-answer' }
    }
  }

  #requestContext(fault: RequestFault | undefined): RequestContext {
    const { world } = this.environment
    const commandOptions =
      fault?.kind === 'late-command'
        ? { appliesAtMs: world.nowMs + fault.delayMs }
        : fault?.kind === 'repeat-command'
          ? { repeatsAtMs: world.nowMs + fault.delayMs }
          : { applies: fault?.kind !== 'ack-without-applying' }
    const reportViolation = (code: ViolationCode, detail: string) => this.recordViolation(code, detail)
    return { world, strip: this.strip, faults: this.faults, commandOptions, reportViolation }
  }

  #nextFault(kind: RequestKind): RequestFault | undefined {
    const index = this.#scheduledFaults.findIndex(
      ({ fault }) => fault.appliesTo === 'any' || (fault.appliesTo ?? 'switching') === kind,
    )
    const found = this.#scheduledFaults[index]
    if (found === undefined) return undefined
    found.remainingCount -= 1
    if (found.remainingCount <= 0) this.#scheduledFaults.splice(index, 1)
    return found.fault
  }
}

/**
 * Waits for `ms` and reports whether the client reset its connection in the meantime. A reset cancels a delayed
 * command, because the client's TCP stack stops retransmitting it.
 */
async function watchForConnectionReset(client: Socket, ms: number): Promise<boolean> {
  let reset = false
  const onError = (error: NodeJS.ErrnoException) => {
    reset ||= error.code === 'ECONNRESET'
  }
  client.on('error', onError)
  await setTimeout(ms)
  client.removeListener('error', onError)
  return reset
}

function jsonResponse(value: unknown): DeviceResponse {
  return { kind: 'answer', text: JSON.stringify(value), shouldSendTwice: false }
}
