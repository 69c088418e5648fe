import { list } from '../phrase.ts'
import { oldestMajorVersion } from './access/features.ts'
import { missingPrivilegesFor, surplusPrivileges } from './access/missing.ts'
import { finding } from './finding.ts'
import type { AuditedCluster, AuditFinding } from './types.ts'

/** Audits the endpoints of a cluster and the privileges of its token. */
export function accessFindings(audited: AuditedCluster): readonly AuditFinding[] {
  return [...endpointFindings(audited), ...tokenFindings(audited)]
}

function endpointFindings({ cluster, endpoints, model }: AuditedCluster): AuditFinding[] {
  const about = { cluster }
  const members = model?.nodes.filter(({ online }) => online !== false) ?? []
  const unasked = members.filter(({ asked, errors }) => !asked && Object.keys(errors).length === 0)
  const unchecked = endpoints.filter(({ trust }) => trust === 'nothing').map(({ url }) => url)
  const found: AuditFinding[] = []
  if (endpoints.length === 0) {
    found.push(
      finding('no-endpoint', `Cluster ${cluster} has no endpoint.`, 'Configure an endpoint for each node.', about),
    )
  }
  if (endpoints.length === 1 && members.length > 1) {
    const sentence = `Cluster ${cluster} has only one endpoint: ${endpoints[0]?.url}.`
    found.push(finding('one-endpoint', sentence, 'Configure an endpoint for each node.', about))
  } else {
    for (const { name } of endpoints.length === 0 ? [] : unasked) {
      const sentence = `${name} in cluster ${cluster} has no working endpoint of its own.`
      found.push(
        finding('node-without-endpoint', sentence, 'Add its address to the endpoints.', { cluster, node: name }),
      )
    }
  }
  if (unchecked.length > 0) {
    const sentence = `Certificate verification is off for ${list(unchecked)}.`
    found.push(
      finding('certificate-unchecked', sentence, 'Pin the fingerprint shown by proxmox-watchdog proxmox check.', about),
    )
  }
  return found
}

function tokenFindings({ cluster, features, permissions, model }: AuditedCluster): AuditFinding[] {
  if (permissions === undefined) return []
  const major = oldestMajorVersion(model?.nodes.map(({ version }) => version) ?? [])
  const about = { cluster }
  const lacking = features.flatMap((feature) =>
    missingPrivilegesFor(feature, permissions, major).map(
      ({ privilege, path }) => `${privilege} on ${path} (${feature})`,
    ),
  )
  const more = Object.entries(surplusPrivileges(features, permissions, major)).map(
    ([privilege, paths]) => `${privilege} on ${shortestPath(paths)}`,
  )
  const found: AuditFinding[] = []
  if (lacking.length > 0) {
    const sentence = `The token for cluster ${cluster} lacks ${list(lacking)}.`
    found.push(finding('token-lacks', sentence, 'Run the commands printed by proxmox-watchdog proxmox role.', about))
  }
  if (more.length > 0) {
    const shown = more.length > 6 ? [...more.slice(0, 6), `${more.length - 6} more`] : more
    const sentence = `The token for cluster ${cluster} has more privileges than it needs: ${list(shown)}.`
    found.push(
      finding(
        'token-too-strong',
        sentence,
        'Create a new token with the commands printed by proxmox-watchdog proxmox role.',
        about,
      ),
    )
  }
  return found
}

function shortestPath(paths: readonly string[]): string {
  return paths.toSorted((a, b) => a.length - b.length)[0] ?? '/'
}
