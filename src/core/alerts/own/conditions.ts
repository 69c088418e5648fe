import type { AlertDefinition } from '../../alert-catalog/built-in-types.ts'
import type { ConditionAlertName } from '../../alert-catalog/table.ts'
import { BUILT_IN_ALERTS } from '../../checks/catalog.ts'
import type { Condition } from './condition.ts'
import { deviceConditions } from './device-conditions.ts'
import { hostConditions } from './host-conditions.ts'
import { unmatchedHostCondition } from './host-unmatched.ts'
import { operationConditions } from './operation-conditions.ts'
import { observedAlertConditions, siteConditions } from './site-conditions.ts'
import { rollingUpdateConditions } from './update-conditions.ts'
import { upsConditions } from './ups-conditions.ts'

const ALL_CONDITIONS: Record<ConditionAlertName, Condition> = {
  ...hostConditions,
  ProxmoxHostUnmatched: unmatchedHostCondition,
  ...operationConditions,
  ...deviceConditions,
  ...upsConditions,
  ...rollingUpdateConditions,
  ...siteConditions,
  ...observedAlertConditions,
}

export type RegisteredCondition = {
  readonly name: ConditionAlertName
  readonly alert: AlertDefinition
  readonly condition: Condition
}

const conditionsByName = new Map<string, RegisteredCondition>()
for (const [name, condition] of Object.entries(ALL_CONDITIONS) as [ConditionAlertName, Condition][]) {
  const alert = BUILT_IN_ALERTS[name]
  if (alert !== undefined) conditionsByName.set(name, { name, alert, condition })
}

/** Looks up an alert condition by name. Returns undefined for unknown names, which another version may have stored. */
export function findAlertCondition(name: string): RegisteredCondition | undefined {
  return conditionsByName.get(name)
}
