import type { ClusterContext } from '../checks/frame/check.ts'
import { lastReloadReading, serviceStopsReading } from '../checks/nodes/service-stops.ts'
import { explainStoppedServices, isStopAlertDue } from '../checks/nodes/services.ts'
import { isFailedDaemon, listStartableDaemons } from '../cluster/daemons.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import { getNodeTimes } from '../cluster/node-times.ts'
import type { FailedService } from '../state/features/service-repairs.ts'

/** A failure is read again before its alert fires. */
const UNCONFIRMED_MAX_AGE_MS = 20_000
const FAILED_MAX_AGE_MS = 60_000
/** With this interval, a failure is still reported within three minutes. */
const WITHOUT_JOURNAL_MAX_AGE_MS = 120_000
/** Packages may still be installed for this long after a reload. */
const UPGRADE_QUIET_MS = 5 * 60_000

/** Reports whether the services must be read before their next poll, because one is down or no journal would say so. */
export function areServicesDue({ model, evidence, open }: ClusterContext): boolean {
  return model.nodes.some(({ name, services, errors }) => {
    if (!services?.fresh || errors.services !== undefined) return false
    if (services.value.some(isFailedDaemon)) {
      const isUnconfirmed = open('PveServiceDown').some(({ firing }) => !firing)
      return services.ageMs >= (isUnconfirmed ? UNCONFIRMED_MAX_AGE_MS : FAILED_MAX_AGE_MS)
    }
    const pending = open('PveServiceDown').filter(({ subject, firing }) => !firing && subject.startsWith(`${name}/`))
    if (pending.some((alert) => isStopAlertDue(alert, model.at) && !isStopAlertDue(alert, services.at))) return true
    const lacksJournal = evidence.ignoresJournals || evidence.journalErrors?.[name] !== undefined
    return lacksJournal && services.ageMs >= WITHOUT_JOURNAL_MAX_AGE_MS
  })
}

/** Lists the failed daemons whose start nothing in the cluster speaks against. */
export function listFailedServices(context: ClusterContext): readonly FailedService[] {
  const { model } = context
  const isInCluster = model.nodes.some(({ nodeId }) => nodeId !== 0)
  return model.nodes.flatMap((node) => {
    const { name, services, errors, inMaintenance } = node
    if (!services?.fresh || errors.services !== undefined) return []
    if (inMaintenance || explainStoppedServices(node, context) !== undefined) return []
    // The lines that have not been read yet may show that a person has stopped the daemon.
    if (context.evidence.isJournalBehind?.(name)) return []
    if (mayBeUpgrading(context, name)) return []
    return listStartableDaemons(services.value, isInCluster)
      .filter((service) => hasCrashed(context, name, service) && !wasStoppedInProxmox(model, name, service))
      .map((service) => ({ node: name, service, isInCluster }))
  })
}

function mayBeUpgrading(context: ClusterContext, node: string): boolean {
  const reloadMs = context.journal(lastReloadReading, node)
  return reloadMs !== undefined && Math.abs(context.model.at.wallMs - reloadMs) < UPGRADE_QUIET_MS
}

/** Lines that were missed may have shown a stop, so the journal has to show the crash, unless it is never read. */
function hasCrashed(context: ClusterContext, node: string, service: string): boolean {
  const { ignoresJournals, journalErrors } = context.evidence
  const stop = context.journal(serviceStopsReading, node)?.[service]
  if (stop !== undefined) return stop === 'crashed'
  return ignoresJournals === true || journalErrors?.[node]?.code === 'forbidden'
}

/** A stop leaves a unit failed if systemd has to kill it. Its task shows that even without the journal. */
function wasStoppedInProxmox(model: ClusterModel, node: string, service: string): boolean {
  const { bootedS = 0 } = getNodeTimes(model, node)
  const tasks = model.tasks.filter((task) => task.node === node && task.id === service && task.startS >= bootedS)
  return tasks.toSorted((a, b) => b.startS - a.startS)[0]?.type === 'srvstop'
}
