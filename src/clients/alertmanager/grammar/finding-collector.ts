import type { YamlEntry } from '../entry.ts'
import { type AlertmanagerFinding, buildConfigFinding, type FindingCode } from '../finding.ts'

/**
 * A setting that requires a minimum Alertmanager version. `rejectedByOlderVersions` is true if older versions reject
 * the file.
 */
export type VersionRequirement = {
  readonly entry: YamlEntry
  readonly version: string
  readonly rejectedByOlderVersions: boolean
}

export const FILE_REJECTED_MESSAGE = 'Alertmanager rejects the whole file.'

/** Collects findings and version requirements while a file is validated. */
export class FindingCollector {
  readonly findings: AlertmanagerFinding[] = []
  readonly versionRequirements: VersionRequirement[] = []
  readonly root: YamlEntry

  constructor(root: YamlEntry) {
    this.root = root
  }

  addError(
    entry: YamlEntry,
    code: FindingCode,
    sentence: string,
    remedy: string,
    at: AlertmanagerFinding['at'] = 'value',
  ): void {
    this.findings.push(
      buildConfigFinding('error', code, entry, { sentence, impact: FILE_REJECTED_MESSAGE, remedy }, at),
    )
  }

  /**
   * Adds a warning for a setting that Alertmanager rejects from `version` on. Older versions accept the setting, so
   * Alertmanager would fail to start after an upgrade.
   */
  warnRejectedSinceVersion(entry: YamlEntry, version: string, sentence: string, remedy: string): void {
    const impact = `Alertmanager ${version} and newer reject the whole file.`
    this.findings.push(buildConfigFinding('warning', 'newer-refuses', entry, { sentence, impact, remedy }))
  }

  requireVersion(entry: YamlEntry, version: string, rejectedByOlderVersions = true): void {
    this.versionRequirements.push({ entry, version, rejectedByOlderVersions })
  }
}

/** Reports whether the key has a value other than null or an empty string. */
export function hasValue(entry: YamlEntry, key: string): boolean {
  const { value } = entry.get(key)
  return value !== undefined && value !== null && entry.get(key).text() !== ''
}

/** Returns the name of an entry for use in messages, such as "`group_wait`" or "An entry of `webhook_configs`". */
export function entryDisplayName({ path }: YamlEntry): string {
  const last = path.at(-1)
  if (last === undefined) return 'The file'
  if (typeof last === 'string') return `\`${last}\``
  const list = path.findLast((step) => typeof step === 'string')
  return `An entry of \`${list}\``
}
