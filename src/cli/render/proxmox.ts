import type { ClusterCheck, FeatureCheck } from '../../app/proxmox/check.ts'
import type { BackupServerCheckResult } from '../../app/proxmox/check-backup-server.ts'
import type { EndpointCheck } from '../../app/proxmox/check-endpoint.ts'
import { FEATURES } from '../../core/audit/access/features.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'

/**
 * Renders the result of checking one cluster: the state of its endpoints, the privileges that are missing for each
 * feature, and the command to grant those privileges.
 */
export function renderProxmoxCheck(check: ClusterCheck, canvas: Canvas): string {
  const { paint, columns } = canvas
  const statusText = check.ok ? paint('green', 'ok') : paint('red', 'problems found')
  const lines = [
    `${paint('bold', sanitizeLine(findStandaloneNode(check) ?? `Cluster ${check.cluster}`))}: ${statusText}`,
  ]
  for (const endpoint of check.endpoints) lines.push(...endpointLines(endpoint, canvas))
  if (check.endpoints.length === 0) lines.push('  No endpoint is configured, so the cluster cannot be checked.')
  if (check.features.length > 0) lines.push('', '  API token permissions:')
  for (const feature of check.features) lines.push(...featureLines(feature, canvas))
  if (check.mend.length > 0) {
    lines.push('', wrap('  To fix this, run the output of this command as root on a cluster node:', columns, '  '))
    for (const command of check.mend) lines.push(`    ${sanitizeLine(command)}`)
  }
  return lines.join('\n')
}

export function renderBackupServerCheck(check: BackupServerCheckResult, { paint, columns }: Canvas): string {
  const { server, ok, reachable, trouble, mend } = check
  const okText = reachable ? paint('green', 'ok') : paint('yellow', 'not checked, because it seems to be off')
  return [
    `${paint('bold', `Backup Server ${sanitizeLine(server)}`)}: ${ok ? okText : paint('red', 'not fully accessible')}`,
    ...trouble.map((sentence) => wrap(`  ${sanitizeLine(sentence)}`, columns, '  ')),
    // The commands are not wrapped, so that they can be copied.
    ...(mend === undefined ? [] : [`  ${sanitizeLine(mend)}`]),
  ].join('\n')
}

function endpointLines(endpoint: EndpointCheck, { paint, columns }: Canvas): string[] {
  const { ok, asked, trouble } = endpoint
  const statusLabel = !asked
    ? paint('yellow', 'not checked')
    : ok
      ? paint('green', 'ok')
      : paint('red', endpoint.code ?? 'no')
  const details = listEndpointDetails(endpoint)
  return [
    wrap(
      `  ${sanitizeLine(endpoint.endpoint)}: ${statusLabel}${details.length === 0 ? '' : `, ${details.map(sanitizeLine).join(', ')}`}`,
      columns,
      '    ',
    ),
    ...(endpoint.fingerprint === undefined ? [] : [`    certificate ${sanitizeLine(endpoint.fingerprint)}`]),
    ...trouble.map((sentence) => wrap(`    ${sanitizeLine(sentence)}`, columns, '    ')),
  ]
}

const TLS_TRUST_LABELS = {
  fingerprint: 'fingerprint pinned',
  ca: 'CA pinned',
  system: 'certificate checked against the system CAs',
  nothing: 'certificate not checked',
} as const

function listEndpointDetails({
  node,
  version,
  clusterName,
  quorate,
  clockOffsetS,
  tokenAccepted,
  trust,
}: EndpointCheck): string[] {
  return [
    ...(node === undefined ? [] : [node]),
    ...(version === undefined ? [] : [`Proxmox VE ${version}`]),
    ...(clusterName === undefined ? [] : [`cluster '${clusterName}'`]),
    ...(quorate === undefined ? [] : [quorate ? 'quorate' : 'without quorum']),
    ...(clockOffsetS === undefined ? [] : [`clock off by ${clockOffsetS} s`]),
    ...(tokenAccepted === undefined ? [] : [tokenAccepted ? 'token accepted' : 'token rejected']),
    ...(trust === undefined ? [] : [TLS_TRUST_LABELS[trust]]),
  ]
}

const INDENT = ' '.repeat(26)

function featureLines({ feature, wanted, missing }: FeatureCheck, { paint, columns }: Canvas): string[] {
  const name = feature.padEnd(15)
  const suffix = wanted ? '' : ' (not configured)'
  if (missing.length === 0) {
    return [
      wrap(
        `    ${paint(wanted ? 'green' : 'dim', 'yes')}  ${name}  ${FEATURES[feature].means}${suffix}`,
        columns,
        INDENT,
      ),
    ]
  }
  const missingPrivileges = missing.map(({ path, privilege }) => `${privilege} on ${sanitizeLine(path)}`).join(', ')
  return [
    wrap(
      `    ${paint(wanted ? 'red' : 'dim', 'no ')}  ${name}  ${FEATURES[feature].means}${suffix}: lacks ${missingPrivileges}`,
      columns,
      INDENT,
    ),
  ]
}

/** A node that reports its status without the name of a cluster is in none. */
function findStandaloneNode({ endpoints: [first, ...others] }: ClusterCheck): string | undefined {
  return others.length === 0 && first?.quorate !== undefined && first.clusterName === undefined ? first.node : undefined
}
