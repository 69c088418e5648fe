import type { ChildOutcome } from './process/run-child.ts'

/**
 * One request to a power device or UPS and its answer, after decryption and before parsing. Handshakes, HTTP headers
 * and the credentials of a request are never reported. The answer is unfiltered, so it may still contain secrets and
 * personal data.
 */
export type DeviceExchange =
  | {
      readonly kind: 'http'
      /** The path and query, without Tasmota's login. */
      readonly path: string
      readonly body?: string
      readonly status: number
      readonly location?: string
      readonly text: string
    }
  | { readonly kind: 'kasa'; readonly payload: string; readonly text: string }
  | { readonly kind: 'nut'; readonly words: readonly string[]; readonly lines: readonly string[] }
  | {
      readonly kind: 'program'
      readonly program: 'agent' | 'ipmitool' | 'command'
      readonly action: string
      readonly outlet: string
      readonly outcome: ChildOutcome
      /** The secrets that the program was given. */
      readonly secrets: readonly string[]
    }

let observed: DeviceExchange[] | undefined

/** Reports an exchange to `observeExchanges`. The daemon never observes, so `describe` is not called there. */
export function reportExchange(describe: () => DeviceExchange): void {
  observed?.push(describe())
}

/** Runs `work`, and returns the exchanges of the whole process during that time. Calls must not overlap. */
export async function observeExchanges<T>(
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly exchanges: readonly DeviceExchange[] }> {
  if (observed !== undefined) throw new TypeError('device exchanges are already being observed')
  const exchanges: DeviceExchange[] = []
  observed = exchanges
  try {
    return { result: await work(), exchanges }
  } finally {
    observed = undefined
  }
}
