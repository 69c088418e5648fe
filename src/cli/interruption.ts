import type { Cli } from './cli.ts'
import type { Reply } from './client.ts'
import type { Exit } from './exit-codes.ts'
import { type Canvas, canvasOf } from './text/canvas.ts'

/** Returns a signal that aborts on the first SIGINT or SIGTERM. A second one terminates the process as usual. */
export function interruptSignal(): AbortSignal {
  const stop = new AbortController()
  const abort = () => {
    process.removeListener('SIGINT', abort)
    process.removeListener('SIGTERM', abort)
    stop.abort()
  }
  process.on('SIGINT', abort)
  process.on('SIGTERM', abort)
  return stop.signal
}

/** Resolves after `ms`, or at once when `signal` aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve()
    const done = () => {
      clearTimeout(timer)
      signal.removeEventListener('abort', done)
      resolve()
    }
    const timer = setTimeout(done, ms)
    signal.addEventListener('abort', done, { once: true })
  })
}

const REDRAW_INTERVAL_MS = 1_000

/**
 * Redraws every second until interrupted. A terminal is updated in place. A pipe receives the output only when it
 * changes.
 */
async function redraw(cli: Cli, draw: (canvas: Canvas) => Promise<string>): Promise<void> {
  const { terminal } = cli
  const stop = interruptSignal()
  let last: string | undefined
  if (terminal.interactive) terminal.screen()
  while (!stop.aborted) {
    const text = await draw(canvasOf(terminal))
    if (stop.aborted) break
    if (terminal.interactive) terminal.screen(text)
    else if (text !== last) terminal.out(text)
    last = text
    await pause(REDRAW_INTERVAL_MS, stop)
  }
}

/**
 * Polls the watchdog and redraws the result. Connection errors are displayed but not fatal, since users often watch
 * during a restart.
 */
export async function watch<T>(
  cli: Cli,
  ask: () => Promise<Reply<T>>,
  { json }: { readonly json?: boolean },
  render: (value: T, canvas: Canvas) => string,
): Promise<Exit> {
  await redraw(cli, async (canvas) => {
    const reply = await ask()
    if (json === true) return JSON.stringify(reply.ok ? reply.value : { error: reply.sentence })
    return reply.ok ? render(reply.value, canvas) : canvas.paint('red', reply.sentence)
  })
  return 'ok'
}
