import { listReportingAlerts, type ReportedCondition } from '../alert-catalog/guest-conditions.ts'
import { toRecordKey } from '../alert-catalog/names.ts'
import type { State } from '../state/types.ts'

/** Reports whether a firing alert says that a guest does not work. `key` has the form `CLUSTER/qemu/100`. */
export function isReportedDown({ alerts }: State, key: string, conditions?: readonly ReportedCondition[]): boolean {
  return listReportingAlerts(conditions).some((name) => alerts[toRecordKey(name, key)]?.state === 'firing')
}
