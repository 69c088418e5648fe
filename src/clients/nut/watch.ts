import type { UpsReading } from '../../core/state/features/ups-site.ts'
import type { Clock } from '../../ports/clock.ts'
import type { UpsAnswer, UpsWatch } from '../../ports/ups.ts'
import { forceShutdown, listCommands, runCommand, setVariable } from './commanding.ts'
import { type LoginState, PersistentLogin } from './held-login.ts'
import type { NutSettings, NutUnit } from './settings.ts'
import { UpsPoller } from './unit-poll.ts'

export type NutParts = { readonly clock: Clock; readonly random: () => number }

/** Monitors UPSes over the NUT network protocol. */
export function watchNut(settings: NutSettings, parts: NutParts): UpsWatch {
  return new NutWatch(settings, parts)
}

class NutWatch implements UpsWatch {
  readonly #settings: NutSettings
  readonly #parts: NutParts
  readonly #pollers: readonly UpsPoller[]
  readonly #loginsByKey = new Map<string, PersistentLogin>()
  readonly #closing = new AbortController()
  #connectionCount = 0
  #pollLoops: readonly Promise<void>[] = []
  #wakePollers = new AbortController()

  constructor(settings: NutSettings, parts: NutParts) {
    this.#settings = settings
    this.#parts = parts
    const { units, timeoutMs } = settings
    const nextConnection = () => {
      this.#connectionCount += 1
      return this.#connectionCount
    }
    this.#pollers = units.map((unit) => new UpsPoller(unit, { ...parts, timeoutMs, nextConnection }))
  }

  start(listener: (readings: readonly UpsReading[]) => void): void {
    this.#pollLoops = this.#pollers.map((poll) => this.#run(poll, listener))
  }

  poke(): void {
    this.#wakePollers.abort()
    this.#wakePollers = new AbortController()
  }

  variables(ups: string): Readonly<Record<string, string>> {
    return this.#pollers.find(({ unit }) => unit.name === ups)?.variables ?? {}
  }

  hold(ups: string, host: string): void {
    const unit = this.#findUnit(ups)
    const key = `${ups}/${host}`
    // upsd does not accept a LOGIN without a user.
    if (unit?.username === undefined || this.#loginsByKey.has(key) || this.#closing.signal.aborted) return
    this.#loginsByKey.set(key, new PersistentLogin(unit, this.#parts.clock, this.#settings.timeoutMs))
  }

  release(ups: string, host: string): void {
    const key = `${ups}/${host}`
    const held = this.#loginsByKey.get(key)
    this.#loginsByKey.delete(key)
    void held?.release()
  }

  logins(ups: string): Readonly<Record<string, LoginState>> {
    const own = [...this.#loginsByKey].filter(([key]) => key.startsWith(`${ups}/`))
    return Object.fromEntries(own.map(([key, login]) => [key.slice(ups.length + 1), login.state]))
  }

  async commands(ups: string): Promise<UpsAnswer & { readonly commands: readonly string[] }> {
    const unit = this.#findUnit(ups)
    if (unit === undefined) return { ...unknownUps(ups), commands: [] }
    const listed = await listCommands(unit, this.#settings.timeoutMs)
    if (!listed.ok) return { ...listed, commands: [] }
    return {
      ok: true,
      code: 'listed',
      sentence: `${ups} supports ${listed.value.length} ${listed.value.length === 1 ? 'command' : 'commands'}.`,
      commands: listed.value,
    }
  }

  async command(ups: string, command: string): Promise<UpsAnswer> {
    const unit = this.#findUnit(ups)
    if (unit === undefined) return unknownUps(ups)
    return runCommand(unit, command, this.#parts.clock, this.#settings.timeoutMs)
  }

  async set(ups: string, variable: string, value: string): Promise<UpsAnswer> {
    const unit = this.#findUnit(ups)
    if (unit === undefined) return unknownUps(ups)
    return setVariable(unit, { variable, value }, this.#parts.clock, this.#settings.timeoutMs)
  }

  async forceShutdown(ups: string): Promise<UpsAnswer> {
    const unit = this.#findUnit(ups)
    return unit === undefined ? unknownUps(ups) : forceShutdown(unit, this.#settings.timeoutMs)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#wakePollers.abort()
    for (const poll of this.#pollers) poll.close()
    const held = [...this.#loginsByKey.values()]
    this.#loginsByKey.clear()
    await Promise.all([...this.#pollLoops, ...held.map((each) => each.release())])
  }

  async #run(poll: UpsPoller, listener: (readings: readonly UpsReading[]) => void): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted) {
      const reading = await poll.look()
      if (signal.aborted) return
      listener([this.#withLoginError(reading)])
      await this.#parts.clock.sleep(this.#settings.pollMs, AbortSignal.any([signal, this.#wakePollers.signal]))
    }
  }

  /**
   * Adds the error to a UPS reading if upsd rejected a login. Polling needs no password, so a wrong one would otherwise
   * go unnoticed.
   */
  #withLoginError(reading: UpsReading): UpsReading {
    const own = [...this.#loginsByKey].filter(([key]) => key.startsWith(`${reading.ups}/`))
    const loginRefused = own.map(([, login]) => login.state.refused).find((sentence) => sentence !== undefined)
    return loginRefused === undefined ? reading : { ...reading, loginRefused }
  }

  #findUnit(ups: string): NutUnit | undefined {
    return this.#settings.units.find(({ name }) => name === ups)
  }
}

function unknownUps(ups: string): UpsAnswer {
  return { ok: false, code: 'unknown-ups', sentence: `There is no UPS named ${ups}.` }
}
