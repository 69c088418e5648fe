import type { Naming } from '../../alert-catalog/built-in-types.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { capitalize } from '../../format.ts'
import type { CheckAlert, CheckContext, SourceKind } from './check.ts'

/** The label that identifies the cluster or Backup Server in alerts and metrics. */
export const SOURCE_LABELS = { cluster: 'cluster', 'backup-server': 'server' } as const

/**
 * Derives the labels of an alert from its subject: `home` (a cluster), `home/pve1` (a node), `home/qemu/100` (a guest),
 * `home/pve1/local` (a local storage) or `home/nfs` (a shared storage).
 */
export function subjectLabels(about: CheckAlert['subjectKind'], subject: string, kind: SourceKind = 'cluster'): Labels {
  const [source = '', ...parts] = subject.split('/')
  const labels: Record<string, string> = { [SOURCE_LABELS[kind]]: source }
  const names = getLabelNames(about, parts)
  for (const [index, name] of names.entries()) {
    // The last label gets all remaining parts, because the ID of a guest or a pool may contain slashes.
    const value = parts.slice(index, index === names.length - 1 ? undefined : index + 1).join('/')
    if (value !== '') labels[name] = value
  }
  return labels
}

function getLabelNames(about: CheckAlert['subjectKind'], parts: readonly string[]): readonly string[] {
  if (typeof about !== 'string') return about
  if (about === 'guest-or-node') return [/^(?:qemu|lxc)\//.test(parts.join('/')) ? 'guest' : 'node']
  if (about === 'storage') return parts.length > 1 ? ['node', 'storage'] : ['storage']
  return about === 'cluster' ? [] : [about]
}

/** Returns the title of an alert. `subject` is `SOURCE` or `SOURCE/NAME`, such as `home/qemu/100`. */
export function formatCheckAlertSummary(
  alert: CheckAlert<CheckContext>,
  kind: SourceKind,
  subject: string,
  naming: Naming,
  onlyNode: string | undefined,
): string {
  const [source = '', ...rest] = subject.split('/')
  const name = [naming.partTitle, naming.guestTitle].filter(Boolean).join(' in ') || rest.join('/')
  const summarize = (subjectName: string) =>
    alert.summary(subjectName, subjectLabels(alert.subjectKind, subject, kind), naming)
  if (kind === 'cluster' && onlyNode !== undefined) return summarize(name || onlyNode)
  const [sourceName, preposition] = kind === 'cluster' ? [`cluster ${source}`, 'in'] : [`Backup Server ${source}`, 'on']
  const summary = summarize(name === '' ? sourceName : `${name} ${preposition} ${sourceName}`)
  return name === '' ? capitalize(summary) : summary
}
