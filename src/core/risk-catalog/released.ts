import { PROTECTION_GAP_CODES } from '../codes.ts'
import type { RiskCode } from './catalog.ts'
import { describeRemedy, describeRisk, formatRiskCommand, type Risk } from './risk.ts'

// Commands had their own codes and JSON for risks before there was one catalogue. This file keeps them as released.

type Output = 'status' | 'audit' | 'config' | 'plan'

export const RELEASED_CODES: Readonly<Partial<Record<RiskCode, Partial<Record<Output, string>>>>> = {
  'no-channel': { config: 'acting-untold' },
  'nobody-outside': { status: 'no-heartbeat' },
  'no-power-device': { config: 'nothing-to-cycle' },
  'no-way-up': { config: 'no-way-back' },
  'ha-stays-armed': { audit: 'ups-phase-fences' },
  'plan-cannot-finish': { plan: 'carries-us' },
  'no-alert-on-battery': { status: 'no-alert-path', plan: 'no-alert-path' },
}

export const getReleasedCode = (code: RiskCode, output: Output) => RELEASED_CODES[code]?.[output] ?? code

/** Reports whether `name` is the ID of a risk, or a name that `audit` or `config check` prints for it. */
export function isNameOfRisk(name: string, riskId: string): boolean {
  const { audit, config } = RELEASED_CODES[riskId.split('.')[0] as RiskCode] ?? {}
  return [riskId, audit, config].includes(name)
}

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
  const code = getReleasedCode(risk.code, 'plan')
  const subject = risk.cluster ?? risk.subjects[0] ?? ''
  return { code, subject, sentence: describeRisk(risk), grave: isPlanObstacle(risk) }
}

export function toConfigurationWarning(risk: Risk) {
  return { code: getReleasedCode(risk.code, 'config'), sentence: risk.sentence, remedy: describeRemedy(risk) }
}

export function toAuditJson(risk: Risk) {
  const { severity, title, sentence, impact: why = '', cluster, node, isAccepted: accepted } = risk
  const code = getReleasedCode(risk.code, 'audit')
  return { code, severity, title, sentence, why, remedy: describeRemedy(risk), cluster, node, accepted }
}

/** Returns the risk's entry under `unprotected` in the status, if it has one. */
export function toUnprotectedJson(risk: Risk) {
  const { topic, subjects, isLimit } = risk
  const code = PROTECTION_GAP_CODES.find((released) => released === getReleasedCode(risk.code, 'status'))
  if (code === undefined || risk.isAccepted) return []
  const otherExplanation = topic === 'hang' && subjects[0] ? `what-if ${subjects[0]}` : 'config check'
  const explanation = topic === 'shutdown' || topic === 'return' ? 'ups plan' : otherExplanation
  const sentence = describeRisk({ ...risk, command: undefined })
  return [{ code, sentence, command: formatRiskCommand(risk.command ?? explanation, risk), isLimit }]
}
