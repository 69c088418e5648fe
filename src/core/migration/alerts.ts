import { parseJsonObject } from '../json.ts'

type OldFinding = {
  readonly holds: boolean
  readonly sentence: string
  readonly facts?: { readonly guestTitle?: string; readonly details?: string; readonly whyNoRestart?: string }
}
type OldAlertRow = {
  readonly name: string
  readonly subject: string
  readonly fired?: { readonly summary: string }
  readonly raised?: OldFinding
}

export function upgradeAlertRow(old: OldAlertRow): object {
  const row = addFacts(old)
  return row.raised === undefined ? row : { ...row, raised: splitFinding(row.raised) }
}

/** Up to 0.10.0, the sentence of a finding included the facts that repeat parts of it. */
export function splitFinding(finding: OldFinding): object {
  const { sentence, facts } = finding
  if (facts === undefined) return finding
  const { details, whyNoRestart } = facts
  const found = sentence.replace(` ${details}`, '').replace(whyNoRestart ?? '', '')
  return {
    ...finding,
    sentence: found,
    facts: { ...facts, ...(whyNoRestart && { whyNoRestart: whyNoRestart.trim() }) },
  }
}

/** Up to 0.2.0, the facts of an alert were only in its sentence. */
function addFacts(row: OldAlertRow): OldAlertRow {
  const { name, subject, fired, raised } = row
  const shortened =
    fired === undefined ? row : { ...row, fired: { ...fired, summary: shortenGuestNames(fired.summary) } }
  if (raised === undefined || raised.facts !== undefined) return shortened
  const sentence = shortenGuestNames(raised.sentence)
  const facts = readFacts(subject, sentence)
  const hasFacts = raised.holds && (/^(?:Pve|Pbs)/.test(name) || facts.guestTitle !== undefined)
  return { ...shortened, raised: { ...raised, sentence, ...(hasFacts && { facts }) } }
}

function readFacts(subject: string, sentence: string) {
  const [, vmid] = /(?:^|\/)(?:qemu|lxc)\/(\d+)$/.exec(subject) ?? []
  const [guestTitle] = (vmid && new RegExp(`\\S+ \\(${vmid}\\)`).exec(sentence)) || []
  const [, serial] = /, serial (\S*?)\)/.exec(sentence) ?? []
  const [, smartdMessages] = /"(.*)"/.exec(sentence) ?? []
  return {
    ...(guestTitle !== undefined && { guestTitle }),
    ...(serial !== undefined && { serial }),
    ...(serial !== undefined && smartdMessages !== undefined && { smartdMessages: smartdMessages.split('; ') }),
  }
}

/** Version 0.1.0 wrote `web1 (qemu/100)` for `web1 (100)`. */
export function shortenGuestNames(text: string): string {
  return text.replace(/ \((?:qemu|lxc)\/(\d+)\)/g, ' ($1)')
}

type SilenceTarget = { readonly matchers: readonly string[]; readonly isIgnoreRule?: true; readonly risk?: object }

/** An ignore rule had `ignored` as its first matcher, and an accepted risk had its JSON as the second. */
export function convertMatchers(oldMatchers: readonly string[]): SilenceTarget {
  const [mark, ...matchers] = oldMatchers
  if (mark !== 'ignored') return { matchers: oldMatchers }
  const risk = matchers[0]?.startsWith('{') ? parseJsonObject(matchers[0]) : undefined
  const isRisk = Array.isArray(risk?.subjects) && Array.isArray(risk.alerts)
  return isRisk ? { matchers: [], isIgnoreRule: true, risk } : { matchers, isIgnoreRule: true }
}
