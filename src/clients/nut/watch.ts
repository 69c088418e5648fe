import type { UpsReading } from '../../core/state/features/ups-observation.ts'
import type { Clock } from '../../ports/clock.ts'
import type { UpsCommandResult, UpsWatch } from '../../ports/ups.ts'
import { countLoginsSeparately, forceShutdown, listCommands, runCommand, setVariable } from './commands.ts'
import { type LoginState, PersistentLogin } from './persistent-login.ts'
import type { NutSettings, NutUpsSettings } from './settings.ts'
import { UpsPoller } from './ups-poller.ts'

/** The first count waits until the watchdog's own logins are complete. */
const FIRST_CLIENT_COUNT_MS = 15_000
const CLIENT_COUNT_INTERVAL_MS = 60_000

export type NutDeps = { readonly clock: Clock; readonly random: () => number }

/** Monitors UPSes over the NUT network protocol. */
export function watchNut(settings: NutSettings, deps: NutDeps): UpsWatch {
  return new NutWatch(settings, deps)
}

class NutWatch implements UpsWatch {
  readonly #settings: NutSettings
  readonly #deps: NutDeps
  readonly #pollers: readonly UpsPoller[]
  readonly #loginsByKey = new Map<string, PersistentLogin>()
  readonly #otherClientCounts = new Map<string, number | undefined>()
  readonly #closeController = new AbortController()
  #connectionCount = 0
  #pollLoops: readonly Promise<void>[] = []
  #wakeController = new AbortController()

  constructor(settings: NutSettings, deps: NutDeps) {
    this.#settings = settings
    this.#deps = deps
    const { units, timeoutMs } = settings
    const nextConnectionNumber = () => {
      this.#connectionCount += 1
      return this.#connectionCount
    }
    this.#pollers = units.map((unit) => new UpsPoller(unit, { ...deps, timeoutMs, nextConnectionNumber }))
  }

  start(listener: (readings: readonly UpsReading[]) => void): void {
    this.#pollLoops = this.#pollers.flatMap((poller) => [
      this.#run(poller, listener),
      this.#countOtherClients(poller.unit),
    ])
  }

  pollNow(): void {
    this.#wakeController.abort()
    this.#wakeController = new AbortController()
  }

  variables(ups: string): Readonly<Record<string, string>> {
    return this.#pollers.find(({ unit }) => unit.name === ups)?.variables ?? {}
  }

  acquireLogin(ups: string, host: string): void {
    const unit = this.#findUnit(ups)
    const key = `${ups}/${host}`
    // upsd does not accept a LOGIN without a user.
    if (unit?.username === undefined || this.#loginsByKey.has(key) || this.#closeController.signal.aborted) return
    this.#loginsByKey.set(key, new PersistentLogin(unit, this.#deps.clock, this.#settings.timeoutMs))
  }

  release(ups: string, host: string): void {
    const key = `${ups}/${host}`
    const removed = this.#loginsByKey.get(key)
    this.#loginsByKey.delete(key)
    void removed?.release()
  }

  logins(ups: string): Readonly<Record<string, LoginState>> {
    const upsLogins = [...this.#loginsByKey].filter(([key]) => key.startsWith(`${ups}/`))
    return Object.fromEntries(upsLogins.map(([key, login]) => [key.slice(ups.length + 1), login.state]))
  }

  async commands(ups: string): Promise<UpsCommandResult & { readonly commands: readonly string[] }> {
    const unit = this.#findUnit(ups)
    if (unit === undefined) return { ...unknownUpsFailure(ups), commands: [] }
    const result = await listCommands(unit, this.#settings.timeoutMs)
    if (!result.ok) return { ...result, commands: [] }
    return {
      ok: true,
      code: 'listed',
      sentence: `${ups} supports ${result.value.length} ${result.value.length === 1 ? 'command' : 'commands'}.`,
      commands: result.value,
    }
  }

  async command(ups: string, command: string): Promise<UpsCommandResult> {
    const unit = this.#findUnit(ups)
    if (unit === undefined) return unknownUpsFailure(ups)
    return runCommand(unit, command, this.#deps.clock, this.#settings.timeoutMs)
  }

  async set(ups: string, variable: string, value: string): Promise<UpsCommandResult> {
    const unit = this.#findUnit(ups)
    if (unit === undefined) return unknownUpsFailure(ups)
    return setVariable(unit, { variable, value }, this.#deps.clock, this.#settings.timeoutMs)
  }

  async forceShutdown(ups: string): Promise<UpsCommandResult> {
    const unit = this.#findUnit(ups)
    return unit === undefined ? unknownUpsFailure(ups) : forceShutdown(unit, this.#settings.timeoutMs)
  }

  async close(): Promise<void> {
    this.#closeController.abort()
    this.#wakeController.abort()
    for (const poller of this.#pollers) poller.close()
    const removed = [...this.#loginsByKey.values()]
    this.#loginsByKey.clear()
    await Promise.all([...this.#pollLoops, ...removed.map((login) => login.release())])
  }

  async #run(poller: UpsPoller, listener: (readings: readonly UpsReading[]) => void): Promise<void> {
    const { signal } = this.#closeController
    while (!signal.aborted) {
      let reading = await poller.inspect()
      if (reading.status.includes('FSD') && !signal.aborted)
        reading = { ...reading, loginCount: await poller.countLogins() }
      if (signal.aborted) return
      listener([{ ...this.#withLoginState(reading), otherClientCount: this.#otherClientCounts.get(reading.ups) }])
      await this.#deps.clock.sleep(this.#settings.pollMs, AbortSignal.any([signal, this.#wakeController.signal]))
    }
  }

  async #countOtherClients(unit: NutUpsSettings): Promise<void> {
    const { signal } = this.#closeController
    const countOwnLogins = () => Object.values(this.logins(unit.name)).filter(({ isLoggedIn }) => isLoggedIn).length
    await this.#deps.clock.sleep(FIRST_CLIENT_COUNT_MS, signal)
    while (!signal.aborted) {
      const ownCount = countOwnLogins()
      const total = await countLoginsSeparately(unit, this.#settings.timeoutMs, signal)
      // The difference means nothing if a login has begun or ended meanwhile, or if a restart of upsd has dropped some.
      const isValid = total !== undefined && total >= ownCount && ownCount === countOwnLogins()
      this.#otherClientCounts.set(unit.name, isValid ? total - ownCount : undefined)
      await this.#deps.clock.sleep(CLIENT_COUNT_INTERVAL_MS, signal)
    }
  }

  /**
   * Sets `hasLogin` on a reading, or `loginRefused` if upsd rejected a login to that UPS. Polling needs no password, so
   * a wrong password would otherwise go unnoticed.
   */
  #withLoginState(reading: UpsReading): UpsReading {
    const upsLogins = [...this.#loginsByKey].filter(([key]) => key.startsWith(`${reading.ups}/`))
    const loginRefused = upsLogins
      .map(([, login]) => login.state.rejectionReason)
      .find((sentence) => sentence !== undefined)
    if (loginRefused !== undefined) return { ...reading, loginRefused }
    return upsLogins.length > 0 ? { ...reading, hasLogin: true } : reading
  }

  #findUnit(ups: string): NutUpsSettings | undefined {
    return this.#settings.units.find(({ name }) => name === ups)
  }
}

function unknownUpsFailure(ups: string): UpsCommandResult {
  return { ok: false, code: 'unknown-ups', sentence: `There is no UPS named ${ups}.` }
}
