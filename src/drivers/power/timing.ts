import { duration } from '../../config/values.ts'

/** The timeouts of a device, in milliseconds. */
export type Timing = { readonly timeout: number; readonly verifyWithin: number }

/**
 * Returns the schema fields for the timeouts, with the given defaults. All drivers based on `VerifiedDevice` share
 * these fields.
 */
export const timingSchemaFields = (timeout = '5s', verifyWithin = '5s') => ({
  timeout: duration(100, 120_000).prefault(timeout).describe('The timeout for each response from the device.'),
  verifyWithin: duration(0, 300_000)
    .prefault(verifyWithin)
    .describe('How long to wait after switching for the outlet to report its new state.'),
})

/**
 * Returns the maximum duration of a call, which covers reading the device (with one retry), sending the command and
 * verifying the new state.
 */
export const callBudgetMs = ({ timeout, verifyWithin }: Timing): number => 4 * timeout + verifyWithin

/**
 * Extra time added to the call timeout. It covers event loop delays and the time that an aborted call needs to finish.
 */
const TIMEOUT_MARGIN_MS = 1000

export const maxCommandDurationMs = (timing: Timing): number => callBudgetMs(timing) + TIMEOUT_MARGIN_MS
