import { armTimer, clearTimers, type Outlet } from '../../world/index.ts'
import { HttpSwitchServer, type SwitchRequest, type SwitchResponse } from './switch-server.ts'

/**
 * Emulates a Tasmota device, based on the source code of Tasmota's command handlers. A request gets an empty response
 * unless its Referer header contains the device's own address.
 */
export class TasmotaServer extends HttpSwitchServer {
  /**
   * Whether to emulate old firmware. Old firmware has no `TimedPower` command and reports the relay states as a single
   * number. It also responds to a failed login with HTTP 200.
   */
  hasOldFirmware = false
  /** Whether all relays share one meter, as they do on most strips. */
  hasSharedMeter = false
  stateLabels = { on: 'ON', off: 'OFF' }
  /**
   * Whether to emulate the OpenBeken firmware, which supports only some Tasmota commands and returns `{}` for the
   * others.
   */
  isOpenBeken = false
  /** Tasmota's PowerOnState setting. The value 4 turns the relays on and makes them ignore all commands. */
  powerOnState = 3
  /** A bit mask of the relays that ignore commands. */
  powerLock = 0
  /** The PulseTime of every relay, in tenths of a second. */
  pulseTime = 0

  settings(password: object): Record<string, unknown> {
    return { driver: 'tasmota', address: this.address, port: this.port, ...(this.login && { password }) }
  }

  override outletName(index: number): string {
    return String(index + 1)
  }

  protected handleRequest({ url, headers }: SwitchRequest): SwitchResponse {
    if (url.pathname !== '/cm') return { status: 404, body: 'File Not Found' }
    if (headers.referer?.indexOf(this.address) !== 'http://'.length) return { body: '' }
    const { user, password, cmnd = '' } = Object.fromEntries(url.searchParams)
    if (this.login !== undefined && (user !== 'admin' || password !== this.login.password)) {
      return { status: this.hasOldFirmware ? 200 : 401, body: { WARNING: 'Need user=<username>&password=<password>' } }
    }
    return { body: this.#handleCommand(cmnd.toLowerCase()) }
  }

  #handleCommand(text: string): object {
    if (text === 'status 0') return this.#status()
    if (this.isOpenBeken && !text.startsWith('power')) return {}
    if (text === 'pulsetime')
      return { PulseTime: { Set: Array(32).fill(this.pulseTime), Remaining: Array(32).fill(0) } }
    const [, timed, index, payload] = /^(timed)?power(\d*)(?: (.+))?$/.exec(text) ?? []
    if (index === undefined || (timed !== undefined && this.hasOldFirmware)) return { Command: 'Unknown' }
    const outlets = this.environment.strip.outlets.filter(
      (item) => index === '0' || item.index + 1 === Number(index || 1),
    )
    if (outlets.length === 0) return { Command: 'Error' }
    for (const outlet of outlets) {
      if (this.powerOnState === 4 || (this.powerLock >> outlet.index) & 1) continue
      if (timed !== undefined) this.#handleTimedPower(outlet, payload)
      // A plain power command does not cancel a running timer.
      else if (payload !== undefined) this.switchRelay(outlet, isOnPayload(payload))
    }
    return timed !== undefined && payload === undefined ? { TimedPower: 'Done' } : this.#relayStates(outlets)
  }

  /**
   * Handles the `TimedPower` command, which switches a relay and switches it back after a delay. The payload is
   * `MILLISECONDS,STATE`, and the state defaults to `on`.
   */
  #handleTimedPower(outlet: Outlet, payload: string | undefined): void {
    clearTimers(outlet)
    if (payload === undefined) return
    const [ms, state = 'on'] = payload.split(',')
    armTimer(this.environment.world, outlet, Math.max(50, Number(ms) | 0), !isOnPayload(state))
    this.switchRelay(outlet, isOnPayload(state))
  }

  #relayStates(outlets: readonly Outlet[]): object {
    const key = (index: number) => (this.environment.strip.outlets.length === 1 ? 'POWER' : `POWER${index + 1}`)
    return Object.fromEntries(outlets.map(({ index, on }) => [key(index), this.stateLabels[on ? 'on' : 'off']]))
  }

  #status(): object {
    const { outlets, deviceId } = this.environment.strip
    const bits = outlets.reduce((lowerBits, { on }) => `${Number(on)}${lowerBits}`, '')
    const watts = outlets.map((item) => Math.round(item.watts))
    const hasOneMeter = this.hasSharedMeter || outlets.length === 1
    return {
      Status: {
        Module: 0,
        FriendlyName: outlets.map(({ alias }) => alias),
        Power: this.hasOldFirmware ? Number(`0b${bits}`) : bits,
        PowerLock: this.hasOldFirmware ? undefined : this.powerLock.toString(2).padStart(outlets.length, '0'),
        PowerOnState: this.powerOnState,
        SaveState: 1,
      },
      StatusFWR: { Version: this.hasOldFirmware ? '8.1.0(tasmota)' : '14.2.0(release-tasmota)' },
      StatusNET: { IPAddress: this.address, Mac: deviceId.slice(-12).match(/../g)?.join(':') },
      StatusSNS: { ENERGY: { Power: hasOneMeter ? watts.reduce((sum, item) => sum + item) : watts } },
      StatusSTS: { UptimeSec: this.uptimeSeconds, ...this.#relayStates(outlets) },
    }
  }
}

const isOnPayload = (payload: string) => payload === '1' || payload === 'on'
