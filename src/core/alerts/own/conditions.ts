import type { OwnAlert } from '../../alert-catalog/own-types.ts'
import { type ConditionName, OWN_ALERTS } from '../../alert-catalog/table.ts'
import type { Condition } from './condition.ts'
import { deviceConditions } from './device-conditions.ts'
import { hostConditions } from './host-conditions.ts'
import { hostUnmatched } from './host-unmatched.ts'
import { operationConditions } from './operation-conditions.ts'
import { observedConditions, siteConditions } from './site-conditions.ts'
import { updateConditions } from './update-conditions.ts'
import { upsConditions } from './ups-conditions.ts'

const ALL: Record<ConditionName, Condition> = {
  ...hostConditions,
  ProxmoxHostUnmatched: hostUnmatched,
  ...operationConditions,
  ...deviceConditions,
  ...upsConditions,
  ...updateConditions,
  ...siteConditions,
  ...observedConditions,
}

export type Known = { readonly name: ConditionName; readonly alert: OwnAlert; readonly condition: Condition }

const known = new Map<string, Known>()
for (const [name, condition] of Object.entries(ALL) as [ConditionName, Condition][]) {
  known.set(name, { name, alert: OWN_ALERTS[name], condition })
}

/** Looks up an alert by name. Returns undefined for names that only another version knows. */
export function conditionOf(name: string): Known | undefined {
  return known.get(name)
}
