import type { AlertDefinition, AlertRecord, ObservedAlert } from '../../alert-catalog/built-in-types.ts'
import type { BuiltInAlertName, CheckAlertName, OwnAlertName } from '../../alert-catalog/names.ts'
import { DELIVERY_ALERTS, GUEST_ALERTS, INSTANCE_ALERTS, PREDICTION_ALERTS } from '../../alert-catalog/table.ts'
import { type AlertText, toFindingText } from '../../alert-catalog/text.ts'
import { CHECK_ALERTS, checkAlertSummary, type DeclaredAlert } from '../../checks/catalog.ts'
import { formatWords, type Words, words } from '../../words.ts'
import { type Condition, createExplicitCondition } from './condition.ts'
import type { OwnAlert } from './declaration.ts'
import { DEVICE_ALERTS } from './device-conditions.ts'
import { GUEST_NOTICES } from './guest-notices.ts'
import { HOST_ALERTS, RECOVERY_ALERTS } from './host-conditions.ts'
import { HOST_NOTICES } from './host-notices.ts'
import { OPERATION_ALERTS } from './operation-conditions.ts'
import { SITE_ALERTS } from './site-conditions.ts'
import { UPDATE_ALERTS } from './update-conditions.ts'
import { POWER_ALERTS } from './ups-conditions.ts'

/** The alerts that no check declares. */
const OWN_ALERTS = {
  ...HOST_ALERTS,
  ...OPERATION_ALERTS,
  ...RECOVERY_ALERTS,
  ...PREDICTION_ALERTS,
  ...HOST_NOTICES,
  ...GUEST_ALERTS,
  ...DEVICE_ALERTS,
  ...SITE_ALERTS,
  ...DELIVERY_ALERTS,
  ...GUEST_NOTICES,
  ...INSTANCE_ALERTS,
  ...UPDATE_ALERTS,
  ...POWER_ALERTS,
} satisfies Record<OwnAlertName, unknown>

type NoticeName = {
  [N in keyof typeof OWN_ALERTS]: (typeof OWN_ALERTS)[N]['kind'] extends 'notice' ? N : never
}[OwnAlertName]
/** The alerts that fire and later resolve, as opposed to notices. */
export type ConditionAlertName = Exclude<BuiltInAlertName, NoticeName>

const CHECK_DEFINITIONS = [...CHECK_ALERTS].map(([name, alert]) => [name, toDefinition(alert)])

/** All built-in alerts. The names must not change, because routes, silences and `disabledAlerts` refer to them. */
export const BUILT_IN_ALERTS: Readonly<Record<BuiltInAlertName, AlertDefinition>> = {
  ...OWN_ALERTS,
  ...(Object.fromEntries(CHECK_DEFINITIONS) as Record<CheckAlertName, AlertDefinition>),
}

function toDefinition(alert: DeclaredAlert): AlertDefinition {
  const { description, firstStep, forMs, keepFiringMs, everyTime, flapDamping, isReportedOnce } = alert
  const gravity =
    alert.severity === 'critical'
      ? { severity: alert.severity, stake: alert.stake, disruptiveIf: alert.disruptiveIf }
      : { severity: alert.severity }
  return {
    ...gravity,
    about: 'checked',
    kind: 'observed',
    means: description,
    firstStep,
    forMs,
    keepFiringMs,
    everyTime,
    flapDamping,
    isReportedOnce,
  }
}

export function findAlertDefinition(name: string): AlertDefinition | undefined {
  return Object.hasOwn(BUILT_IN_ALERTS, name) ? BUILT_IN_ALERTS[name as BuiltInAlertName] : undefined
}

const DECLARATIONS = Object.entries<OwnAlert | ObservedAlert>(OWN_ALERTS)

export const NOTICES = DECLARATIONS.flatMap(([name, alert]) =>
  alert.kind === 'notice' ? [{ ...alert, name: name as NoticeName }] : [],
)

/** The alerts that the core opens by itself, through a trigger or an event. */
export const LASTING_ALERTS = DECLARATIONS.flatMap(([name, alert]) =>
  alert.kind === 'condition' || alert.kind === 'raised' ? [{ ...alert, name: name as ConditionAlertName }] : [],
)

export type RegisteredCondition = {
  readonly name: ConditionAlertName
  readonly alert: AlertDefinition
  readonly condition: Condition
}

const conditionsByName = new Map<string, RegisteredCondition>()

function register(key: string, condition: Condition): void {
  const name = key as ConditionAlertName
  conditionsByName.set(name, { name, alert: BUILT_IN_ALERTS[name] as AlertDefinition, condition })
}

for (const [name, alert] of DECLARATIONS) {
  if (alert.kind === 'observed') register(name, createExplicitCondition(alert.summary, alert.resolution))
  else if (alert.kind !== 'notice') register(name, alert)
}
for (const [name, alert] of CHECK_ALERTS) {
  register(name, {
    ...createExplicitCondition(
      (subject, naming, _labels, onlyNode) => checkAlertSummary(name, subject, naming, onlyNode),
      'The problem is resolved.',
    ),
    describe: (_context, _subject, record) => describeCheckAlert(alert, record),
  })
}

function describeCheckAlert({ firstStep, keepsAdvice }: DeclaredAlert, record: AlertRecord): AlertText {
  const text = toFindingText(record.raised ?? { sentence: '' })
  return { advice: firstStep, keepsAdvice, ...text, finding: ensureFullStop(text.finding) }
}

/** Appends a period unless the text is empty or ends with `.`, `!` or `?`. Error messages from Proxmox may lack one. */
export function ensureFullStop(text: Words): Words {
  return /(?:^|[.!?])$/.test(formatWords(text)) ? text : words`${text}.`
}

/** Looks up an alert condition by name. Returns undefined for unknown names, which another version may have stored. */
export function findAlertCondition(name: string): RegisteredCondition | undefined {
  return conditionsByName.get(name)
}
