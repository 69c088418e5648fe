import { list } from '../phrase.ts'
import { finding } from './finding.ts'
import { holdsDevice, softDevice } from './node-picture.ts'
import type { AuditedCluster, Finding } from './types.ts'

/** The same on most clusters, so it is said once. */
export function softdogFindings({ cluster, nodes }: AuditedCluster): readonly Finding[] {
  const soft = nodes.filter(
    (facts) => facts.online !== false && holdsDevice(facts) === true && softDevice(facts) === true,
  )
  if (soft.length === 0) return []
  const names = list(soft.map(({ node }) => node))
  const remedy =
    'A power cycle recovers such a node. To use a hardware watchdog, set WATCHDOG_MODULE in /etc/default/pve-ha-manager.'
  const sentence = `The watchdog device on ${names} is softdog, which cannot reset a node whose kernel panics or hangs.`
  return [finding('softdog', sentence, remedy, { cluster })]
}
