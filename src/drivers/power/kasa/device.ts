import assert from 'node:assert/strict'
import { formatDurationText } from '../../../core/format.ts'
import {
  type DeviceIdentity,
  type DeviceOutcome,
  OFF_COMMAND_SEND_DEADLINE_MS,
  type OutletReading,
  type PowerDevice,
} from '../../../ports/power-device.ts'
import { BACKOFF_AFTER_TIMEOUT_MS, callBudgetMs, MAX_TRIES } from './budget.ts'
import { armTimer, disarmTimer, type OutletTimerHandle, readTimer } from './device-timer.ts'
import { failed, type KasaOutlet, type KasaResult, type Sysinfo } from './dialects/dialect.ts'
import type { KasaSettings } from './driver.ts'
import { DeviceReader, type DeviceSnapshot, toOutletReading } from './reader.ts'
import { RequestQueue } from './request-queue.ts'
import { type KasaRuntime, realRuntime } from './runtime.ts'
import { KasaAccount } from './transports/account.ts'
import { aesHandshake } from './transports/aes.ts'
import { TransportDetector } from './transports/detect.ts'
import { alwaysSend, type SendGuard, type Transport } from './transports/exchange.ts'
import { klapHandshake } from './transports/klap/session.ts'
import { XorTransport } from './transports/legacy/transport.ts'
import { SessionTransport } from './transports/session.ts'
import { tpapHandshake } from './transports/tpap/session.ts'
import { wakeDevice } from './wake.ts'

/**
 * How long the outlet IDs from the last reading are cached. With cached IDs, a power-off command can be sent without
 * reading the device first.
 */
const SNAPSHOT_MAX_AGE_MS = 60_000

function createTransports(settings: KasaSettings, runtime: KasaRuntime): Transport[] {
  const { address, port, transport, timeout: timeoutMs } = settings
  const link = { endpoint: { address, port, timeoutMs }, account: new KasaAccount(settings), runtime }
  return [
    new SessionTransport('klap', klapHandshake(link), runtime),
    new SessionTransport('tpap', tpapHandshake(link), runtime),
    new SessionTransport('aes', aesHandshake(link, { mayRevealPassword: transport === 'aes' }), runtime),
    new XorTransport({ address, port: settings.legacyPort, timeoutMs }),
  ].filter(({ kind }) => transport === 'auto' || transport === kind)
}

type FoundOutlet = { readonly info: DeviceSnapshot; readonly outlet: KasaOutlet }

/** Finds an outlet by its zero-based number. Aliases are not used, because a user could change one by accident. */
function findOutlet(info: Sysinfo, outlet: string): KasaResult<KasaOutlet> {
  const found = info.outlets.find((candidate) => candidate.outlet === outlet)
  if (found !== undefined) return { ok: true, value: found }
  const lastIndex = info.outlets.length - 1
  const available = lastIndex === 0 ? 'only outlet 0' : `outlets 0 to ${lastIndex}`
  return failed('no-such-outlet', `no such outlet: the ${info.model} has ${available}`, false)
}

/**
 * A Kasa or Tapo power strip or plug. The session, the last working transport and the last reading are cached between
 * calls.
 */
export class KasaDevice implements PowerDevice {
  readonly name: string
  readonly driver = 'kasa'
  readonly listsAllOutlets = true
  readonly #settings: KasaSettings
  readonly #runtime: KasaRuntime
  readonly #queue: RequestQueue
  readonly #closeController = new AbortController()
  readonly #reader: DeviceReader
  /**
   * The countdown timers that have been armed but not yet rechecked, keyed by outlet. Each is rechecked after its
   * outlet is turned off, because turning an outlet off can cancel its timer.
   */
  readonly #unconfirmedTimers = new Map<
    string,
    { readonly deviceId: string; readonly dueMonoMs: number; readonly wasCancelled?: boolean }
  >()
  /**
   * The device ID from the last `identify` call. The caller of `identify` checks it against the expected ID. A device
   * that later reports a different ID is never switched.
   */
  #deviceId: string | undefined
  #snapshot: { readonly info: DeviceSnapshot; readonly atMonoMs: number } | undefined

  constructor(name: string, settings: KasaSettings, runtime: KasaRuntime = realRuntime) {
    this.name = name
    this.#settings = settings
    this.#runtime = runtime
    this.#queue = new RequestQueue(new TransportDetector(createTransports(settings, runtime)), runtime, () =>
      wakeDevice(settings.address),
    )
    this.#reader = new DeviceReader(this.#queue)
  }

  identify(signal: AbortSignal): Promise<DeviceOutcome<DeviceIdentity>> {
    return this.#call('identifying the device', signal, async (within) => {
      const snapshot = await this.#readSnapshot(within)
      if (!snapshot.ok) return snapshot
      await this.#queue.prepareSession(within)
      const info = snapshot.value
      this.#deviceId = info.deviceId
      const identity: DeviceIdentity = {
        deviceId: info.deviceId,
        model: info.model,
        firmware: info.firmware,
        transport: info.transport,
        outlets: info.outlets.map((outlet) => toOutletReading(outlet)),
      }
      return { ok: true, value: identity }
    })
  }

  readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    return this.#call('reading its outlets', signal, async (within) => {
      const snapshot = await this.#readSnapshot(within)
      if (!snapshot.ok) return snapshot
      const readings = await this.#reader.readMeters(snapshot.value, snapshot.value.outlets, within)
      return signal.aborted ? failed('aborted', 'the operation was cancelled', false) : { ok: true, value: readings }
    })
  }

  read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    return this.#call(`reading outlet ${outlet}`, signal, async (within) => {
      const found = await this.#readAndFindOutlet(outlet, within)
      if (!found.ok) return found
      const timer = await this.#rearmTimer(found.value, within)
      const [reading] = await this.#reader.readMeters(found.value.info, [found.value.outlet], within)
      return signal.aborted
        ? failed('aborted', 'the operation was cancelled', false)
        : { ok: true, value: { ...(reading as OutletReading), timer } }
    })
  }

  turnOff(
    outlet: string,
    signal: AbortSignal,
    withinMs = OFF_COMMAND_SEND_DEADLINE_MS,
  ): Promise<DeviceOutcome<OutletReading>> {
    return this.#call(`turning outlet ${outlet} off`, signal, async (within) => {
      const switched = await this.#switchOff(outlet, withinMs, within)
      return switched.ok ? this.#readBack(outlet, within) : switched
    })
  }

  turnOn(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    this.#unconfirmedTimers.delete(outlet)
    return this.#call(`turning outlet ${outlet} on`, signal, async (within) => {
      const switched = await this.#switch(outlet, 'on', within)
      return switched.ok ? this.#readBack(outlet, within) : switched
    })
  }

  arm(outlet: string, seconds: number, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    assert(Number.isInteger(seconds) && seconds > 0, 'the timer duration must be a positive whole number of seconds')
    return this.#call(`arming the timer for outlet ${outlet}`, signal, async (within) => {
      const found = await this.#readAndFindOutlet(outlet, within)
      if (!found.ok) return found
      const armed = await armTimer(this.#createCountdown(found.value), seconds, within)
      const dueMonoMs = this.#runtime.monoMs() + seconds * 1000
      if (armed.ok) this.#unconfirmedTimers.set(outlet, { deviceId: found.value.info.deviceId, dueMonoMs })
      // Open a session now, so that the power-off command that follows does not have to wait for a handshake.
      await this.#queue.prepareSession(within)
      return armed.ok ? { ok: true, value: undefined } : armed
    })
  }

  disarm(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    this.#unconfirmedTimers.delete(outlet)
    return this.#call(`disarming the timer for outlet ${outlet}`, signal, async (within) => {
      const found = await this.#readAndFindOutlet(outlet, within)
      if (!found.ok) return found
      const disarmed = await disarmTimer(this.#createCountdown(found.value), within)
      return disarmed.ok ? { ok: true, value: undefined } : disarmed
    })
  }

  /** Aborts all calls that are in flight. */
  async close(): Promise<void> {
    this.#closeController.abort()
    this.#queue.discardSessions()
  }

  /**
   * Runs one device call with a time limit. If the call fails, the error message names the device and the operation.
   */
  async #call<T>(
    operation: string,
    signal: AbortSignal,
    run: (within: AbortSignal) => Promise<KasaResult<T>>,
  ): Promise<DeviceOutcome<T>> {
    const budgetMs = callBudgetMs(this.#settings)
    const deadline = startDeadline(budgetMs, [signal, this.#closeController.signal])
    const result = await run(deadline.signal).finally(() => deadline.end())
    if (result.ok) return result
    const { code, description, mayHaveTakenEffect } = result
    const timedOut = code === 'aborted' && deadline.expired()
    const reason = timedOut ? `timed out after ${formatDurationText(budgetMs)}` : description
    const sentence = `${this.name} (kasa at ${this.#settings.address}), ${operation}: ${reason}`
    return { ok: false, error: { code: timedOut ? 'timeout' : code, sentence, mayHaveTakenEffect } }
  }

  async #readSnapshot(signal: AbortSignal): Promise<KasaResult<DeviceSnapshot>> {
    const snapshot = await this.#reader.inspect(signal)
    if (snapshot.ok) this.#snapshot = { info: snapshot.value, atMonoMs: this.#runtime.monoMs() }
    return snapshot
  }

  async #readAndFindOutlet(outlet: string, signal: AbortSignal): Promise<KasaResult<FoundOutlet>> {
    const snapshot = await this.#readSnapshot(signal)
    if (!snapshot.ok) return snapshot
    this.#deviceId ??= snapshot.value.deviceId
    if (snapshot.value.deviceId !== this.#deviceId) {
      return failed(
        'identity-mismatch',
        `a different device responded: expected ID ${this.#deviceId}, got ${snapshot.value.deviceId}`,
      )
    }
    const found = findOutlet(snapshot.value, outlet)
    return found.ok ? { ok: true, value: { info: snapshot.value, outlet: found.value } } : found
  }

  #createCountdown({ info, outlet }: FoundOutlet): OutletTimerHandle {
    return { queue: this.#queue, timers: info.dialect.timers, target: outlet.target }
  }

  /**
   * Restarts an outlet's timer if turning the outlet off cancelled it, and returns what the OFF did to it if that could
   * be read. This is best effort and delays the caller by at most one timeout.
   */
  async #rearmTimer(found: FoundOutlet, signal: AbortSignal): Promise<OutletReading['timer']> {
    const { outlet, state } = found.outlet
    const armed = this.#unconfirmedTimers.get(outlet)
    if (state !== 'off' || armed?.deviceId !== found.info.deviceId) return undefined
    const seconds = Math.ceil((armed.dueMonoMs - this.#runtime.monoMs()) / 1000)
    if (seconds <= 0) return undefined
    const deadline = startDeadline(this.#settings.timeout, [signal])
    try {
      const countdown = this.#createCountdown(found)
      const timer = await readTimer(countdown, deadline.signal)
      if (!timer.ok) return undefined
      // A timer that an earlier call has restarted is running too, but it has not survived the OFF.
      const wasCancelled = timer.isRunning === false || armed.wasCancelled === true
      const rearmed = timer.isRunning === false ? await armTimer(countdown, seconds, deadline.signal) : timer
      if (rearmed.ok) this.#unconfirmedTimers.delete(outlet)
      else this.#unconfirmedTimers.set(outlet, { ...armed, wasCancelled })
      if (wasCancelled) return 'cancelled-by-off'
      return timer.isRunning === true ? 'survived-off' : undefined
    } finally {
      deadline.end()
    }
  }

  async #readBack(outlet: string, signal: AbortSignal): Promise<KasaResult<OutletReading>> {
    const after = await this.#readAndFindOutlet(outlet, signal)
    if (!after.ok)
      return failed(
        after.code,
        `the command was accepted, but the result could not be verified: ${after.description}`,
        true,
      )
    const timer = await this.#rearmTimer(after.value, signal)
    // The meter is not read, because it lags behind the relay and would delay the result.
    return { ok: true, value: { ...toOutletReading(after.value.outlet), timer } }
  }

  /**
   * Turns the outlet off within `withinMs`. If there is no response by then, the connection is reset so that the
   * command cannot arrive late.
   */
  async #switchOff(outlet: string, withinMs: number, signal: AbortSignal): Promise<KasaResult<unknown>> {
    const deadlineMonoMs = this.#runtime.monoMs() + withinMs
    const deadline = startDeadline(withinMs, [signal])
    // Check the clock as well as the abort signal. If the process is suspended past the deadline, this code can run
    // before the timeout has fired.
    const mayLeave = () => this.#runtime.monoMs() < deadlineMonoMs
    const snapshot = this.#recentSnapshot()
    const switched = await this.#switch(outlet, 'off', deadline.signal, mayLeave, snapshot).finally(() =>
      deadline.end(),
    )
    if (switched.ok || switched.code !== 'aborted' || !deadline.expired()) return switched
    const within = formatDurationText(withinMs)
    const description = switched.mayHaveTakenEffect
      ? `no response to the power-off command within ${within}`
      : `the power-off command could not be sent within ${within} and was cancelled, so the outlet was not switched`
    return { ...switched, code: 'timeout', description }
  }

  #recentSnapshot(): DeviceSnapshot | undefined {
    const snapshot = this.#snapshot
    return snapshot !== undefined && this.#runtime.monoMs() - snapshot.atMonoMs < SNAPSHOT_MAX_AGE_MS
      ? snapshot.info
      : undefined
  }

  /**
   * Sends a switch command.
   *
   * A single plug is identified before each attempt, because its commands contain no outlet ID. If a power strip took
   * over the plug's IP address, such a command would switch all of the strip's outlets. Each retry also starts with a
   * new handshake, because some firmware drops the session after every request.
   *
   * A power strip does not need to be identified again if `snapshot` (an earlier reading) has the outlet ID. Any other
   * device would reject that ID.
   */
  async #switch(
    outlet: string,
    state: 'on' | 'off',
    signal: AbortSignal,
    mayLeave: SendGuard = alwaysSend,
    snapshot?: DeviceSnapshot,
  ): Promise<KasaResult<unknown>> {
    let mayHaveTakenEffect = false
    const cachedOutlet = snapshot === undefined ? undefined : findOutlet(snapshot, outlet)
    if (
      snapshot !== undefined &&
      snapshot.deviceId === this.#deviceId &&
      cachedOutlet?.ok === true &&
      cachedOutlet.value.target.kind === 'child'
    ) {
      const sent = await this.#queue.send(
        snapshot.dialect.buildRelayRequest(cachedOutlet.value.target, state),
        signal,
        MAX_TRIES,
        mayLeave,
      )
      if (sent.ok) return sent
      if (sent.code !== 'no-such-outlet' && sent.isProtocolMismatch !== true) return sent
      mayHaveTakenEffect = sent.mayHaveTakenEffect
    }
    for (let attempt = 1; ; attempt += 1) {
      const found = await this.#readAndFindOutlet(outlet, signal)
      if (!found.ok) return { ...found, mayHaveTakenEffect }
      const { target } = found.value.outlet
      const message = found.value.info.dialect.buildRelayRequest(target, state)
      if (target.kind === 'plug' && attempt > 1) this.#queue.discardSessions()
      const sent = await (target.kind === 'plug'
        ? this.#queue.sendOnce(message, signal, mayLeave)
        : this.#queue.send(message, signal, MAX_TRIES, mayLeave))
      if (sent.ok) return sent
      mayHaveTakenEffect ||= sent.mayHaveTakenEffect
      const isFinal = target.kind === 'child' || sent.errorCode !== undefined || sent.code === 'aborted'
      if (isFinal || attempt >= MAX_TRIES) return { ...sent, mayHaveTakenEffect }
      await this.#runtime.sleep(BACKOFF_AFTER_TIMEOUT_MS, signal)
    }
  }
}

/**
 * A timeout for one call. `signal` aborts when the timeout expires or when a signal passed to `startDeadline` aborts.
 */
export type Deadline = {
  readonly signal: AbortSignal
  /** Reports whether the timeout caused the abort, rather than a signal passed to `startDeadline`. */
  expired(): boolean
  /** Releases the timer and the listeners. */
  end(): void
}

function startDeadline(ms: number, sources: readonly AbortSignal[]): Deadline {
  const controller = new AbortController()
  let expired = false
  const onAbort = () => controller.abort()
  const timer = setTimeout(() => {
    expired = !controller.signal.aborted
    controller.abort()
  }, ms)
  for (const source of sources) {
    if (source.aborted) controller.abort()
    else source.addEventListener('abort', onAbort, { once: true })
  }
  return {
    signal: controller.signal,
    expired: () => expired,
    end: () => {
      clearTimeout(timer)
      for (const source of sources) source.removeEventListener('abort', onAbort)
    },
  }
}
