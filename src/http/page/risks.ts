import type { Action, RiskRow } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import { formatRisk, listOpenRisks } from '../../api/text/risks.ts'
import { formatShortList } from '../../core/format.ts'

export function buildRiskRows(status: Status): RiskRow[] {
  return listOpenRisks(status).map((risk) => {
    const actions = listRemedyActions(status, risk.id)
    return { id: risk.id, sentence: formatRisk(risk), command: actions.length > 0 ? undefined : risk.command, actions }
  })
}

function listRemedyActions({ devices }: Status, id: string): Action[] {
  if (id === 'login-failed') return [{ order: 'rehearse' }]
  if (id !== 'unrecoverable-host.identity-mismatch') return []
  return devices.flatMap(({ name, identityOk }) =>
    identityOk === false ? { order: 'accept-device', device: name } : [],
  )
}

/** Says which hosts are power-cycled in act mode. An accepted risk counts too. */
export function describeAutomaticRecovery({ hosts, risks = [] }: Status): string {
  const blocked = new Set(
    risks.flatMap(({ code, subjects }) => (code === 'unrecoverable-host' || code === 'runs-here' ? subjects : [])),
  )
  const exceptions = hosts.filter(({ name, watchedOnly }) => watchedOnly || blocked.has(name)).map(({ name }) => name)
  if (exceptions.length === hosts.length) return 'The watchdog cannot power-cycle any host.'
  const suffix = exceptions.length === 0 ? '' : `, except for ${formatShortList(exceptions)}`
  return `A host that stops responding is power-cycled automatically when it is safe to do so${suffix}.`
}
