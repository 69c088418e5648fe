import { GUEST_DOWN_ALERTS } from '../alert-catalog/guest-conditions.ts'
import { toRecordKey } from '../alert-catalog/names.ts'
import type { State } from '../state/types.ts'

/** Reports whether a firing alert says that a guest does not work. `key` has the form `CLUSTER/qemu/100`. */
export function isReportedDown({ alerts }: State, key: string, names = GUEST_DOWN_ALERTS): boolean {
  return names.some((name) => alerts[toRecordKey(name, key)]?.state === 'firing')
}
