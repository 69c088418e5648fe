import { addAbortListener } from 'node:events'
import type { Configuration } from '../../config/configuration.ts'
import { isLocalAddress } from '../../core/dependencies/subnets.ts'
import type { OutsideReply } from '../../core/state/features/applications.ts'
import { MINUTE_MS } from '../../core/time.ts'
import { getRemembered } from '../../io/dns/address-book.ts'
import { getErrorCode, systemDns } from '../../io/dns/system.ts'
import { listChannelServices } from '../configuration/host-names.ts'

/** The watchdog resolves its names once a minute. */
const MAX_LOOKUP_AGE_MS = 2 * MINUTE_MS
const FAILURE_CODES = ['ESERVFAIL', 'ETIMEOUT']

/**
 * Asks a name server for the name of a channel that the watchdog's own resolver has just found on the internet, which shows
 * that the internet works. Returns undefined if there is no such name.
 */
export async function askForOutsideName(
  server: string,
  { alerting }: Configuration,
  nowMs: number,
  signal: AbortSignal,
): Promise<OutsideReply | undefined> {
  const name = alerting.channels.flatMap(listChannelServices).find((each) => isFoundOutside(each, nowMs))
  // The watchdog's only name server gets these queries anyway, and `WatchdogDnsFailing` reports their failure.
  if (name === undefined || String(systemDns.servers()) === server) return undefined
  const query = systemDns.query([server], name).then(
    (): OutsideReply => 'resolved',
    (error): OutsideReply => (FAILURE_CODES.includes(getErrorCode(error)) ? 'failed' : 'refused'),
  )
  // A query cannot be cancelled, so a shutdown only stops waiting for it.
  const { promise: cancellation, resolve } = Promise.withResolvers<undefined>()
  using _ = addAbortListener(signal, () => resolve(undefined))
  return await Promise.race([query, cancellation])
}

function isFoundOutside(name: string, nowMs: number): boolean {
  const { addresses = [], atMs = 0 } = getRemembered(name) ?? {}
  return Math.abs(nowMs - atMs) < MAX_LOOKUP_AGE_MS && !addresses.every(isLocalAddress)
}
