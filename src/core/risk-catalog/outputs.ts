import type { RiskCode } from './catalog.ts'
import { describeRemedy, describeRisk, type Risk } from './risk.ts'

// This file gives a risk the form in which `ups plan`, `config check` and `audit` show it.

const PLAN_OBSTACLES: readonly RiskCode[] = [
  'ha-stays-armed',
  'no-access',
  'no-way-down',
  'login-failed',
  'no-way-up',
  'plan-cannot-finish',
  'too-short',
]

/** Reports whether a risk makes `ups plan` fail and counts in the alert and the metric of the plan, accepted or not. */
export const isPlanObstacle = ({ code, severity }: Risk) => severity === 'critical' && PLAN_OBSTACLES.includes(code)

export function toPlanJson(risk: Risk) {
  const subject = risk.cluster ?? risk.subjects[0] ?? ''
  return { code: risk.code, subject, sentence: describeRisk(risk), grave: isPlanObstacle(risk) }
}

export function toConfigurationWarning(risk: Risk) {
  return { code: risk.code, sentence: risk.sentence, remedy: describeRemedy(risk) }
}

export function toAuditJson(risk: Risk) {
  const { code, severity, title, sentence, impact: why = '', cluster, node, isAccepted: accepted } = risk
  return { code, severity, title, sentence, why, remedy: describeRemedy(risk), cluster, node, accepted }
}
