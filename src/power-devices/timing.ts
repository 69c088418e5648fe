import { duration } from '../config/values.ts'

/** Milliseconds. */
export type Timing = { readonly timeout: number; readonly verifyWithin: number }

/** The keys that every driver built on `VerifiedDevice` has, with its own defaults. */
export const timingKeys = (timeout = '5s', verifyWithin = '5s') => ({
  timeout: duration(100, 120_000).prefault(timeout).describe('How long to wait for each answer.'),
  verifyWithin: duration(0, 300_000)
    .prefault(verifyWithin)
    .describe('How long after OFF or ON the outlet is read again until it reports the wanted state.'),
})

/** No call lasts longer: a reading with its retry, the command, and reading back. */
export const callBudgetMs = ({ timeout, verifyWithin }: Timing): number => 4 * timeout + verifyWithin

/** What an aborted call still needs to end, and a busy event loop to notice. */
const MARGIN_MS = 1000

export const slowestCommandMs = (timing: Timing): number => callBudgetMs(timing) + MARGIN_MS
