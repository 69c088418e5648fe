/**
 * The maximum number of callers that may wait for the lock. Normal use of one power strip stays below this limit. A
 * longer queue means that calls are piling up because the device is not responding.
 */
const MAX_WAITERS = 64

/** A mutex that serves callers in order of arrival. */
export class FifoLock {
  #queueTail: Promise<void> = Promise.resolve()
  #waiterCount = 0

  /**
   * Acquires the lock and returns a function that releases it. Returns `aborted` if `signal` aborts first, or `crowded`
   * if too many callers are already waiting.
   */
  async acquire(signal: AbortSignal): Promise<(() => void) | 'aborted' | 'crowded'> {
    if (signal.aborted) return 'aborted'
    if (this.#waiterCount >= MAX_WAITERS) return 'crowded'
    const released = Promise.withResolvers<void>()
    const previous = this.#queueTail
    this.#queueTail = released.promise
    this.#waiterCount += 1
    const abort = Promise.withResolvers<'aborted'>()
    const onAbort = () => abort.resolve('aborted')
    signal.addEventListener('abort', onAbort, { once: true })
    const outcome = await Promise.race([previous, abort.promise])
    signal.removeEventListener('abort', onAbort)
    this.#waiterCount -= 1
    if (outcome !== 'aborted') return released.resolve
    // A cancelled waiter must still pass the lock on when its turn comes.
    void previous.then(released.resolve)
    return 'aborted'
  }
}
