import { maybeText, optional, row } from '../../../core/loose.ts'
import type { QDevice } from '../../../core/state/features/update-observation.ts'

/**
 * Parses `GET /cluster/config/qdevice`, which has the fields of `corosync-qdevice-tool -s`, or is `{}` without a
 * QDevice.
 */
export function readQDevice(data: unknown): QDevice | undefined {
  const given = row(data)
  // An empty list is accepted too, because Perl code easily returns one in place of an empty hash.
  if (given === undefined) return Array.isArray(data) && data.length === 0 ? NO_QDEVICE : undefined
  if (Object.keys(given).length === 0) return NO_QDEVICE
  const state = maybeText(given.State)
  const poll = maybeText(given['Last poll call'])
  return {
    state: stateOf(state),
    words: [state ?? 'no state reported', ...(poll === undefined ? [] : [`last poll ${poll}`])].join(', '),
    ...optional('algorithm', maybeText(given.Algorithm)),
    ...optional('model', maybeText(given.Model)),
    ...optional('host', maybeText(given['QNetd host'])),
    ...optional('tieBreaker', maybeText(given['Tie-breaker'])),
  }
}

const NO_QDEVICE: QDevice = { state: 'none', words: 'none' }

function stateOf(state: string | undefined): QDevice['state'] {
  if (state === undefined) return 'unknown'
  if (/^connected$/i.test(state)) return 'connected'
  return /fail|disconnect|error|refused|timeout/i.test(state) ? 'failed' : 'unknown'
}
