import { onTestFinished, vi } from 'vitest'

/**
 * Keeps every timeout of exactly `ms` from expiring while `mayExpire` returns false, until the test ends. Use it if a
 * short timeout also covers steps that must succeed, such as the handshake before a request that hangs. It replaces the
 * global `setTimeout`, so it does not suit concurrent tests.
 */
export function holdTimeouts(ms: number, mayExpire: () => boolean): void {
  const start = globalThis.setTimeout
  const spy = vi.spyOn(globalThis, 'setTimeout').mockImplementation((expire, delayMs, ...args) => {
    if (delayMs !== ms) return start(expire, delayMs, ...args)
    const timer: NodeJS.Timeout = start(() => (mayExpire() ? expire(...args) : timer.refresh()), ms)
    return timer
  })
  onTestFinished(() => spy.mockRestore())
}
