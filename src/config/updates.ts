import type { UpdatesPolicy } from '../core/state/features/updates.ts'
import { type ConfigFinding, describeUnknownName } from './checks/finding.ts'
import { exactTypeChecker } from './exactly.ts'
import type { ParsedFile } from './schema/configuration.ts'

/** Returns the update policy, or undefined if updates are not configured. */
export function resolveUpdates(parsed: ParsedFile): UpdatesPolicy | undefined {
  const { updates } = parsed
  return updates && exactTypeChecker<UpdatesPolicy>()({ ...updates, hosts: updates.hosts ?? hostsWithSsh(parsed) })
}

function hostsWithSsh({ hosts, proxmox }: ParsedFile): readonly string[] {
  const clusters = proxmox.filter(({ ssh }) => ssh !== undefined).map(({ cluster }) => cluster)
  return hosts.filter(({ cluster }) => clusters.includes(cluster)).map(({ name }) => name)
}

/** Finds hosts that cannot be updated and settings that can never take effect. */
export function auditUpdateSettings(parsed: ParsedFile): ConfigFinding[] {
  const policy = resolveUpdates(parsed)
  if (policy === undefined) return []
  const { hosts, canary, automatic, windows } = policy
  const hostNames = parsed.hosts.map(({ name }) => name)
  const sshHosts = hostsWithSsh(parsed)
  const findings = (parsed.updates?.hosts ?? []).flatMap((host, index): ConfigFinding[] => {
    const path = ['updates', 'hosts', index]
    if (!hostNames.includes(host)) return [{ path, ...describeUnknownName('host', host, hostNames, 'hosts') }]
    if (hosts.indexOf(host) < index) return [{ path, message: `${host} is listed twice` }]
    return sshHosts.includes(host)
      ? []
      : [{ path, message: `updating ${host} requires SSH access; add \`ssh\` to its cluster under \`proxmox\`` }]
  })
  if (hosts.length === 0) {
    findings.push({
      path: ['updates'],
      message: 'rolling updates require SSH access to the hosts; add `ssh` to their cluster under `proxmox`',
    })
  } else if (canary !== undefined && !hosts.includes(canary.host)) {
    const path = ['updates', 'canary', 'host']
    findings.push({ path, ...describeUnknownName('host to update', canary.host, hosts, 'updates.hosts') })
  }
  if (automatic && windows.length === 0) {
    findings.push({
      path: ['updates', 'automatic'],
      message: 'automatic updates require an update window; add `windows`',
    })
  }
  return findings
}
