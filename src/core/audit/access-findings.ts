import { formatList, formatShortList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import { oldestMajorVersion, withHaFeature } from './access/features.ts'
import { findMissingPrivileges, findSurplusPrivileges } from './access/privileges.ts'
import { formatFeaturesFlag } from './access/role-commands.ts'
import type { AuditedCluster } from './types.ts'

/** Audits the endpoints of a cluster and the privileges of its token. */
export function accessFindings(auditedCluster: AuditedCluster): readonly Risk[] {
  return [...endpointFindings(auditedCluster), ...tokenFindings(auditedCluster)]
}

function endpointFindings({ cluster, endpoints, model }: AuditedCluster): Risk[] {
  const scope = { cluster }
  const members = model?.nodes.filter(({ online }) => online !== false) ?? []
  const unqueriedNodes = members.filter(({ hasResponded, errors }) => !hasResponded && Object.keys(errors).length === 0)
  const unverifiedUrls = endpoints.filter(({ trust }) => trust === 'nothing').map(({ url }) => url)
  const found: Risk[] = []
  if (endpoints.length === 0) {
    found.push(createRisk('no-endpoint', `Cluster ${cluster} has no endpoint.`, scope))
  }
  if (endpoints.length === 1 && members.length > 1) {
    const sentence = `Cluster ${cluster} has only one endpoint: ${endpoints[0]?.url}.`
    found.push(createRisk('one-endpoint', sentence, scope))
  } else {
    for (const { name } of endpoints.length === 0 ? [] : unqueriedNodes) {
      const sentence = `${name} in cluster ${cluster} has no working endpoint of its own.`
      found.push(createRisk('node-without-endpoint', sentence, { cluster, node: name }))
    }
  }
  if (unverifiedUrls.length > 0) {
    const sentence = `Certificate verification is off for ${formatList(unverifiedUrls)}.`
    found.push(createRisk('certificate-unchecked', sentence, scope))
  }
  return found
}

function tokenFindings({ cluster, features: configured, permissions, model }: AuditedCluster): Risk[] {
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
  const owner = model?.nodes.length === 1 ? model.nodes[0]?.name : `cluster ${cluster}`
  const found: Risk[] = []
  if (missingPrivileges.length > 0) {
    const sentence = `The token for ${owner} lacks ${formatList(missingPrivileges)}.`
    found.push(
      createRisk('token-lacks', sentence, { ...scope, remedy: `Run the commands printed by \`${roleCommand}\`.` }),
    )
  }
  if (excessPrivileges.length > 0) {
    const sentence = `The token for ${owner} has more privileges than it needs: ${formatShortList(excessPrivileges, 6)}.`
    const remedy = `Run \`proxmox-watchdog setup proxmox --revoke-privileges\`. If they remain, create a new token with the commands printed by \`${roleCommand}\`.`
    found.push(createRisk('token-too-strong', sentence, { ...scope, remedy }))
  }
  return found
}

function shortestPath(paths: readonly string[]): string {
  return paths.toSorted((a, b) => a.length - b.length)[0] ?? '/'
}
