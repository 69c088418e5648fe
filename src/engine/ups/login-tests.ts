import { activePowerOutage } from '../../core/queries/supply.ts'
import { getClusterFeeds } from '../../core/state/initial.ts'
import type { Input, State } from '../../core/state/types.ts'
import { DAY_MS } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { HostShell } from '../../ports/node-shell.ts'

export type LoginTesterDeps = {
  readonly clock: Clock
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  /** Returns the shell of a host with its own SSH settings. The object changes when the configuration is reloaded. */
  readonly hostShell: (host: string) => HostShell | undefined
}

/** A login wakes the disks of some NAS models, so it is tested only once a day. */
const TEST_INTERVAL_MS = DAY_MS
/** This is slow enough not to trigger a NAS's protection against repeated failed logins. */
const RETRY_INTERVAL_MS = 10 * 60_000

type LoginTest = {
  readonly shell: HostShell
  dueMs: number
  hasFailed?: boolean
  isConclusive?: boolean
  failure?: string
  limitation?: string
}

/** Tests ahead of time that the hosts with their own SSH settings could be shut down, and tells the core if not. */
export class LoginTester {
  readonly #deps: LoginTesterDeps
  readonly #tests = new Map<string, LoginTest>()

  constructor(deps: LoginTesterDeps) {
    this.#deps = deps
  }

  /** Starts the tests that are due without waiting for them, and reports the results so far. */
  step(signal: AbortSignal): void {
    const { clock, state, dispatch, hostShell } = this.#deps
    const failures: Record<string, string> = {}
    let isComplete = true
    for (const { host, shutdownBy } of state().policy.ups?.hosts ?? []) {
      const shell = shutdownBy.includes('ssh') ? hostShell(host) : undefined
      if (shell === undefined) continue
      const previous = this.#tests.get(host)
      const test = previous?.shell === shell ? previous : { ...previous, shell, dueMs: Number.NEGATIVE_INFINITY }
      this.#tests.set(host, test)
      const mayTest = state().liveHosts[host]?.verdict === 'up' && activePowerOutage(state()) === undefined
      if (mayTest && clock.now().monoMs >= test.dueMs) void this.#run(host, test, signal)
      isComplete &&= test.isConclusive === true
      if (test.failure !== undefined) failures[host] = test.failure
    }
    // No report means "unknown" to the core, so that a restart does not resolve the alert about a failed login.
    const reported = getClusterFeeds(state()).loginFailures ?? (isComplete && this.#tests.size > 0 ? null : {})
    if (JSON.stringify(failures) !== JSON.stringify(reported)) dispatch({ kind: 'logins-tested', failures })
  }

  async #run(host: string, test: LoginTest, signal: AbortSignal): Promise<void> {
    const startedMs = this.#deps.clock.now().monoMs
    test.dueMs = startedMs + RETRY_INTERVAL_MS
    const result = await test.shell.testLogin(signal)
    if (signal.aborted) return
    if (result.ok) test.dueMs = startedMs + TEST_INTERVAL_MS
    // A host that is booting answers pings before it accepts connections, so it gets a second chance.
    const mayPass = !result.ok && !test.hasFailed && (result.code === 'unreachable' || result.code === 'timeout')
    test.failure = result.ok || mayPass ? undefined : result.sentence
    test.hasFailed = !result.ok
    test.isConclusive = !mayPass
    if (!result.ok || result.limitation === test.limitation) return
    test.limitation = result.limitation
    if (result.limitation !== undefined)
      this.#deps.dispatch({
        kind: 'noted',
        code: 'login-test-limited',
        host,
        sentence: `${host}: ${result.limitation}`,
      })
  }
}
