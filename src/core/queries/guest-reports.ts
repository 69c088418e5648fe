import { GUEST_DOWN_ALERTS } from '../alert-catalog/guest-conditions.ts'
import { toRecordKey } from '../alert-catalog/names.ts'
import type { State } from '../state/types.ts'

/** Reports whether a firing alert says that a guest does not work. `key` has the form `CLUSTER/qemu/100`. */
export function isReportedDown({ alerts }: State, key: string, names = GUEST_DOWN_ALERTS): boolean {
  return names.some((name) => alerts[toRecordKey(name, key)]?.state === 'firing')
}

/** Returns since when the alert about a frozen VM has been pending or firing. */
export function findFreezeMs({ alerts }: State, key: string): number | undefined {
  const record = alerts[toRecordKey('PveGuestFrozen', key)]
  return record?.state === 'quiet' ? undefined : record?.since.wallMs
}
