import { formatList, formatShortList } from '../format.ts'
import { oldestMajorVersion, withHaFeature } from './access/features.ts'
import { findMissingPrivileges, findSurplusPrivileges } from './access/privileges.ts'
import { formatFeaturesFlag } from './access/role-commands.ts'
import { createFinding } from './finding.ts'
import type { AuditedCluster, AuditFinding } from './types.ts'

/** Audits the endpoints of a cluster and the privileges of its token. */
export function accessFindings(auditedCluster: AuditedCluster): readonly AuditFinding[] {
  return [...endpointFindings(auditedCluster), ...tokenFindings(auditedCluster)]
}

function endpointFindings({ cluster, endpoints, model }: AuditedCluster): AuditFinding[] {
  const scope = { cluster }
  const members = model?.nodes.filter(({ online }) => online !== false) ?? []
  const unqueriedNodes = members.filter(({ hasResponded, errors }) => !hasResponded && Object.keys(errors).length === 0)
  const unverifiedUrls = endpoints.filter(({ trust }) => trust === 'nothing').map(({ url }) => url)
  const found: AuditFinding[] = []
  if (endpoints.length === 0) {
    found.push(
      createFinding(
        'no-endpoint',
        `Cluster ${cluster} has no endpoint.`,
        'Configure an endpoint for each node.',
        scope,
      ),
    )
  }
  if (endpoints.length === 1 && members.length > 1) {
    const sentence = `Cluster ${cluster} has only one endpoint: ${endpoints[0]?.url}.`
    found.push(createFinding('one-endpoint', sentence, 'Configure an endpoint for each node.', scope))
  } else {
    for (const { name } of endpoints.length === 0 ? [] : unqueriedNodes) {
      const sentence = `${name} in cluster ${cluster} has no working endpoint of its own.`
      found.push(
        createFinding('node-without-endpoint', sentence, 'Add the node’s address to the cluster’s endpoints.', {
          cluster,
          node: name,
        }),
      )
    }
  }
  if (unverifiedUrls.length > 0) {
    const sentence = `Certificate verification is off for ${formatList(unverifiedUrls)}.`
    found.push(
      createFinding(
        'certificate-unchecked',
        sentence,
        'Pin the fingerprint shown by proxmox-watchdog proxmox check.',
        scope,
      ),
    )
  }
  return found
}

function tokenFindings({ cluster, features: configured, permissions, model }: AuditedCluster): AuditFinding[] {
  if (permissions === undefined) return []
  const features = withHaFeature(
    configured,
    model?.guests.some(({ ha, row }) => (ha ?? row.haState) !== undefined) === true,
  )
  const roleCommand = `proxmox-watchdog proxmox role${formatFeaturesFlag(features)}`
  const major = oldestMajorVersion(model?.nodes.map(({ version }) => version) ?? [])
  const scope = { cluster }
  const missingPrivileges = features.flatMap((feature) =>
    findMissingPrivileges(feature, permissions, major).map(
      ({ privilege, path }) => `${privilege} on ${path} (${feature})`,
    ),
  )
  const excessPrivileges = Object.entries(findSurplusPrivileges(features, permissions, major)).map(
    ([privilege, paths]) => `${privilege} on ${shortestPath(paths)}`,
  )
  const found: AuditFinding[] = []
  if (missingPrivileges.length > 0) {
    const sentence = `The token for cluster ${cluster} lacks ${formatList(missingPrivileges)}.`
    found.push(createFinding('token-lacks', sentence, `Run the commands printed by ${roleCommand}.`, scope))
  }
  if (excessPrivileges.length > 0) {
    const sentence = `The token for cluster ${cluster} has more privileges than it needs: ${formatShortList(excessPrivileges, 6)}.`
    found.push(
      createFinding(
        'token-too-strong',
        sentence,
        `Create a new token with the commands printed by ${roleCommand}.`,
        scope,
      ),
    )
  }
  return found
}

function shortestPath(paths: readonly string[]): string {
  return paths.toSorted((a, b) => a.length - b.length)[0] ?? '/'
}
