import { MINUTE_MS } from '../site.ts'

// These times come from promises 1 and 3, and several rules have to agree on them.

/** Beyond the 20 minutes of a guest, an application has its six, and the five in which its restart is announced. */
export const APPLICATION_DEADLINE_MS = 31 * MINUTE_MS
export const CONSOLE_DEADLINE_MS = 35 * MINUTE_MS
/** A console counts if it was opened at most this long before the failure, and until this long after it is closed. */
export const CONSOLE_MS = { 'before the failure': 60 * MINUTE_MS, 'after its end': 2 * MINUTE_MS }
/** What the owner has started must not ring for this long, so its deadline cannot end sooner. */
export const OWNERS_START_MS = { usual: 15 * MINUTE_MS, 'at the console': 30 * MINUTE_MS }
/** The manual gives an application this long after a boot. */
export const SLOW_START_MS = 15 * MINUTE_MS
