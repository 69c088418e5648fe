import type { RiskResponse } from '../risks.ts'
import type { Status } from '../status.ts'

/** `status` and the overview show this many risks, and count the rest. */
export const MAX_SHOWN_RISKS = 3

/** Returns the risks that the owner has not accepted. An older watchdog sends only `unprotected`. */
export function listOpenRisks({ risks, unprotected = [] }: Status): RiskResponse[] {
  if (risks !== undefined) return risks.filter(({ accepted }) => !accepted)
  return unprotected.map((gap) => ({ ...gap, id: gap.code, severity: 'warning', subjects: [] }))
}

export function formatRisk({ sentence, remedy, accepted }: RiskResponse): string {
  if (accepted) return `Accepted: ${sentence}`
  return remedy === undefined ? sentence : `${sentence} ${remedy}`
}
