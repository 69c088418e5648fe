import { type AlertNames, isAlert, toRecordKey } from '../alert-catalog/names.ts'
import { getRoundState } from '../state/initial.ts'
import { listAlertRecords } from '../state/rows.ts'
import type { State } from '../state/types.ts'

const NETWORK_ALERTS: AlertNames = ['WatchdogDnsFailing', 'WatchdogUplinkDown']

/**
 * Counts the signs that the watchdog's way to other servers is broken: silent references, failing name servers and
 * unreachable channels. Whatever could not be sent is worth another attempt when this number falls.
 */
export function countNetworkFaults(state: State): number {
  const alerts = listAlertRecords(state.alerts).filter(
    ({ name, raised }) => isAlert(name, ...NETWORK_ALERTS) && raised?.holds === true,
  )
  return alerts.length + (getRoundState(state).referencesAnswer === false ? 1 : 0)
}

/** Reports whether no external channel can be reached. A channel whose name cannot be resolved does not count. */
export function isUplinkDown({ alerts }: State): boolean {
  return alerts[toRecordKey('WatchdogUplinkDown')]?.raised?.holds === true
}
