import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { PowerPlan } from '../../api/page.ts'
import type { Result } from '../../core/result.ts'
import type { State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import { liveOutage } from '../../core/ups/battery/supply.ts'
import type { Daemon } from '../../ports/daemon.ts'

export type PlanQuestion = { readonly state: State; readonly at: At }
type Planned = Result<{ plan: PowerPlan }>

const PROGRAM = fileURLToPath(new URL('./forecasting.ts', import.meta.url))
export const MAX_FORECAST_MS = 60_000
const MAX_HEAP_MIB = 256
const GOOD_FOR_MS = 10_000

/** Makes forecasts one at a time: all who ask meanwhile, or soon after about the same situation, share the answer. */
export function forecasts(daemon: Pick<Daemon, 'state' | 'now'>, closing: AbortSignal): () => Promise<Planned> {
  let last: { readonly state: State; readonly planned: Promise<Planned>; endedMs?: number } | undefined
  const isOutdated = (state: State) =>
    last?.endedMs !== undefined &&
    (performance.now() - last.endedMs > GOOD_FOR_MS ||
      state.policy !== last.state.policy ||
      liveOutage(state)?.phase !== liveOutage(last.state)?.phase)
  return async () => {
    const state = daemon.state()
    if (last === undefined || isOutdated(state))
      last = { state, planned: forecastApart({ state, at: daemon.now() }, closing) }
    const shared = last
    const planned = await shared.planned
    shared.endedMs ??= performance.now()
    return planned
  }
}

/** A forecast plays hours of decisions, so it runs in a process of its own, where no round waits for it. */
function forecastApart(question: PlanQuestion, closing: AbortSignal): Promise<Planned> {
  const { promise, resolve } = Promise.withResolvers<Planned>()
  const fail = (why: string) =>
    resolve({ ok: false, sentence: `The forecast ${why}. Try \`proxmox-watchdog ups plan\`.` })
  const child = fork(PROGRAM, {
    execArgv: ['--disable-warning=ExperimentalWarning', `--max-old-space-size=${MAX_HEAP_MIB}`],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    signal: closing,
    killSignal: 'SIGKILL',
  })
  const late = setTimeout(() => fail(`took longer than ${MAX_FORECAST_MS / 1000} s`), MAX_FORECAST_MS)
  child.on('message', (plan: PowerPlan) => resolve({ ok: true, plan }))
  child.on('error', ({ message }) => fail(`could not be run (${message})`))
  child.on('close', () => fail(`failed, or took more than ${MAX_HEAP_MIB} MiB of memory`))
  child.on('spawn', () => child.send(question))
  return promise.finally(() => {
    clearTimeout(late)
    child.kill('SIGKILL')
  })
}
