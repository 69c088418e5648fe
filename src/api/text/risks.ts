import type { RiskResponse } from '../risks.ts'
import type { Status } from '../status.ts'

/** `status` and the overview show this many risks, and count the rest. */
export const MAX_SHOWN_RISKS = 3

/** Returns the risks that the owner has not accepted. */
export function listOpenRisks({ risks }: Status): RiskResponse[] {
  return risks.filter(({ accepted }) => !accepted)
}

export function formatRisk({ sentence, remedy, accepted }: RiskResponse): string {
  if (accepted) return `Accepted: ${sentence}`
  return remedy === undefined ? sentence : `${sentence} ${remedy}`
}
