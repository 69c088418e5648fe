import type { RiskResponse } from '../../api/risks.ts'
import { formatRiskCommand, getRiskId, groupRisks, type Risk } from '../../core/risk-catalog/risk.ts'

/** Returns one row for each cause, the gravest first. */
export function toRiskViews(risks: readonly Risk[]): RiskResponse[] {
  return groupRisks(risks).map((risk) => {
    const { code, severity, subjects, sentence, remedy, isLimit, isAccepted: accepted } = risk
    const command = risk.command && formatRiskCommand(risk.command)
    return {
      id: getRiskId(risk),
      code,
      severity,
      subjects: [...subjects],
      sentence,
      remedy,
      command,
      isLimit,
      accepted,
    }
  })
}
