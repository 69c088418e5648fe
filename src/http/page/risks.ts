import type { Action, RiskRow } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import { formatRisk, listOpenRisks } from '../../api/text/risks.ts'

/** The risks that only say that a protection is off. */
const OFF_RISKS: readonly string[] = [
  'no-proxmox',
  'no-guest-restart',
  'no-vm-reset',
  'no-power-device',
  'no-reset',
  'dry-run',
]

export function buildRiskRows(status: Status): RiskRow[] {
  const commands = status.protection.flatMap(({ command, omission }) => [command, omission?.command])
  return listOpenRisks(status).map((risk) => {
    const actions = listRemedyActions(status, risk.id)
    const command = actions.length > 0 ? undefined : risk.command
    const isRepeated = OFF_RISKS.includes(risk.code) && commands.includes(risk.command)
    return { id: risk.id, sentence: formatRisk(risk), command, isRepeated, actions }
  })
}

function listRemedyActions({ devices }: Status, id: string): Action[] {
  if (id === 'login-failed') return [{ order: 'rehearse' }]
  if (id !== 'unrecoverable-host.identity-mismatch') return []
  return devices.flatMap(({ name, identityOk }) =>
    identityOk === false ? { order: 'accept-device', device: name } : [],
  )
}

/** Says what the watchdog would repair now, for the badge that shows the mode. */
export function describeAutomaticRecovery({ protection }: Status): string {
  const active = protection.filter(({ state }) => state === 'on' || state === 'partial')
  return active.map(({ sentence }) => sentence).join(' ') || 'The overview says what is protected, under Recovery.'
}
