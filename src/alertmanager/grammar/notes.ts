import type { Entry } from '../entry.ts'
import { type Finding, type FindingCode, finding } from '../finding.ts'

/**
 * A setting that requires a minimum Alertmanager version. `refusedBefore` is true if older versions reject the file.
 */
export type Need = { readonly entry: Entry; readonly version: string; readonly refusedBefore: boolean }

export const REFUSED = 'Alertmanager refuses the whole file.'

/** Collects findings and version requirements while a file is validated. */
export class Notes {
  readonly findings: Finding[] = []
  readonly needs: Need[] = []
  readonly root: Entry

  constructor(root: Entry) {
    this.root = root
  }

  refuse(entry: Entry, code: FindingCode, sentence: string, remedy: string, at: Finding['at'] = 'value'): void {
    this.findings.push(finding('error', code, entry, { sentence, why: REFUSED, remedy }, at))
  }

  /**
   * Records a setting that older versions accept but that would prevent Alertmanager from starting after an upgrade.
   */
  refuseSince(entry: Entry, version: string, sentence: string, remedy: string): void {
    const why = `Alertmanager ${version} and newer refuse the whole file.`
    this.findings.push(finding('warning', 'newer-refuses', entry, { sentence, why, remedy }))
  }

  need(entry: Entry, version: string, refusedBefore = true): void {
    this.needs.push({ entry, version, refusedBefore })
  }
}

/** Reports whether the key has a value. An empty string counts as no value. */
export function has(entry: Entry, key: string): boolean {
  const { value } = entry.get(key)
  return value !== undefined && value !== null && entry.get(key).text() !== ''
}

/** Returns the name of an entry for use in messages, such as "`group_wait`" or "An entry of `webhook_configs`". */
export function nameOf({ path }: Entry): string {
  const last = path.at(-1)
  if (last === undefined) return 'The file'
  if (typeof last === 'string') return `\`${last}\``
  const list = path.findLast((step) => typeof step === 'string')
  return `An entry of \`${list}\``
}
