import type { Cli } from './cli.ts'
import type { Reply } from './client.ts'
import type { ExitStatus } from './exit-codes.ts'
import { type Canvas, createCanvas } from './text/canvas.ts'

/** Returns a signal that aborts on the first SIGINT or SIGTERM. A second one terminates the process as usual. */
export function interruptSignal(): AbortSignal {
  const controller = new AbortController()
  const abort = () => {
    process.removeListener('SIGINT', abort)
    process.removeListener('SIGTERM', abort)
    controller.abort()
  }
  process.on('SIGINT', abort)
  process.on('SIGTERM', abort)
  return controller.signal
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
 * Calls `draw` every second and displays the result, until the user interrupts the command. On a terminal, the screen
 * is updated in place. Otherwise, the result is printed only when it changes.
 */
async function redrawUntilInterrupted(cli: Cli, draw: (canvas: Canvas) => Promise<string>): Promise<void> {
  const { terminal } = cli
  const signal = interruptSignal()
  let previousText: string | undefined
  if (terminal.interactive) terminal.drawScreen()
  while (!signal.aborted) {
    const text = await draw(createCanvas(terminal))
    if (signal.aborted) break
    if (terminal.interactive) terminal.drawScreen(text)
    else if (text !== previousText) terminal.out(text)
    previousText = text
    await pause(REDRAW_INTERVAL_MS, signal)
  }
}

/**
 * Polls the watchdog and redraws the result. Connection errors are displayed but not fatal, since users often watch
 * during a restart.
 */
export async function watch<T>(
  cli: Cli,
  fetchValue: () => Promise<Reply<T>>,
  { json }: { readonly json?: boolean },
  render: (value: T, canvas: Canvas) => string,
): Promise<ExitStatus> {
  await redrawUntilInterrupted(cli, async (canvas) => {
    const reply = await fetchValue()
    if (json === true) return JSON.stringify(reply.ok ? reply.value : { error: reply.sentence })
    return reply.ok ? render(reply.value, canvas) : canvas.paint('red', reply.sentence)
  })
  return 'ok'
}
