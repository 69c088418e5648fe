/** A semaphore that serves waiting callers in order of arrival. */
export class Semaphore {
  readonly #max: number
  #slotsInUse = 0
  readonly #waiters = new Set<() => void>()

  constructor(max: number) {
    this.#max = max
  }

  /** Waits for a free slot. Returns false if `signal` aborts first. */
  async acquire(signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false
    if (this.#slotsInUse < this.#max) {
      this.#slotsInUse += 1
      return true
    }
    return new Promise((resolve) => {
      const onSlotFree = () => {
        signal.removeEventListener('abort', onAbort)
        resolve(true)
      }
      const onAbort = () => {
        this.#waiters.delete(onSlotFree)
        resolve(false)
      }
      this.#waiters.add(onSlotFree)
      signal.addEventListener('abort', onAbort, { once: true })
    })
  }

  release(): void {
    const [next] = this.#waiters
    if (next === undefined) {
      this.#slotsInUse -= 1
      return
    }
    this.#waiters.delete(next)
    next()
  }
}
