import type { AlertDefinition } from '../../alert-catalog/own-types.ts'
import { type ConditionName, OWN_ALERTS } from '../../alert-catalog/table.ts'
import type { Condition } from './condition.ts'
import { deviceConditions } from './device-conditions.ts'
import { hostConditions } from './host-conditions.ts'
import { hostUnmatched } from './host-unmatched.ts'
import { operationConditions } from './operation-conditions.ts'
import { observedConditions, siteConditions } from './site-conditions.ts'
import { updateConditions } from './update-conditions.ts'
import { upsConditions } from './ups-conditions.ts'

const ALL_CONDITIONS: Record<ConditionName, Condition> = {
  ...hostConditions,
  ProxmoxHostUnmatched: hostUnmatched,
  ...operationConditions,
  ...deviceConditions,
  ...upsConditions,
  ...updateConditions,
  ...siteConditions,
  ...observedConditions,
}

export type RegisteredCondition = {
  readonly name: ConditionName
  readonly alert: AlertDefinition
  readonly condition: Condition
}

const conditionsByName = new Map<string, RegisteredCondition>()
for (const [name, condition] of Object.entries(ALL_CONDITIONS) as [ConditionName, Condition][]) {
  conditionsByName.set(name, { name, alert: OWN_ALERTS[name], condition })
}

/** Looks up an alert condition by name. Returns undefined for unknown names, which another version may have stored. */
export function conditionOf(name: string): RegisteredCondition | undefined {
  return conditionsByName.get(name)
}
