import type { FindingSeverity } from './codes.ts'
import { AUDIT_CODES, type AuditCode } from './codes.ts'
import type { AuditFinding } from './types.ts'

type FindingDetails = { readonly cluster?: string; readonly node?: string; readonly severity?: FindingSeverity }

export function createFinding(
  code: AuditCode,
  sentence: string,
  remedy: string,
  details: FindingDetails = {},
): AuditFinding {
  const { severity, impact } = AUDIT_CODES[code]
  return { code, severity, sentence, why: impact, remedy, ...details }
}
