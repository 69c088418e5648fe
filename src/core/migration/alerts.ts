import { parseJsonObject } from '../json.ts'

type OldFinding = {
  readonly holds: boolean
  readonly sentence: string
  readonly facts?: { readonly guestTitle?: string; readonly details?: string; readonly whyNoRestart?: string }
}
type SplitFinding = { readonly sentence: unknown; readonly facts?: { guestTitle?: string; partTitle?: string } }
type OldAlertRow = {
  readonly name: string
  readonly subject: string
  readonly fired?: { readonly summary: string }
  readonly raised?: OldFinding
}

export function upgradeAlertRow(old: OldAlertRow): object {
  const row = addFacts(old)
  if (row.raised === undefined) return row
  const raised = splitFinding(row.name, row.raised)
  const { guestTitle, partTitle } = raised.facts ?? {}
  const fired = row.fired && guestTitle !== undefined && { fired: { ...row.fired, naming: { guestTitle, partTitle } } }
  return { ...row, ...fired, raised }
}

/** Up to 0.10.0, the sentence of a finding included the facts that repeat parts of it, and did not mark its guest. */
export function splitFinding(name: string, finding: OldFinding): SplitFinding {
  if (finding.facts === undefined) return finding
  const { guestTitle: title, whyNoRestart, ...facts } = finding.facts
  const naming = splitTitle(name, title)
  const found = finding.sentence.replace(` ${facts.details}`, '').replace(whyNoRestart ?? '', '')
  // A kill is not found again, so its old remarks would stay beside the present ones.
  const [kill] = (name === 'PveGuestOomKilled' && /^.+? (?:ran out of memory|memory limit)\./.exec(found)) || []
  const sentence = markGuest(kill ?? found, naming.guestTitle)
  return {
    ...finding,
    sentence,
    facts: { ...facts, ...naming },
  }
}

/** The title of a guest included its application, or stood for the hosts of a certificate. */
function splitTitle(name: string, title: string | undefined): { guestTitle?: string; partTitle?: string } {
  if (title === undefined) return {}
  if (name === 'PveApplicationCertificateExpiring') return { partTitle: title }
  const [, partTitle, guestTitle] = /^(.+) in (\S+ \(\d+\))$/s.exec(title) ?? []
  return guestTitle === undefined ? { guestTitle: title } : { partTitle, guestTitle }
}

function markGuest(sentence: string, guestTitle: string | undefined) {
  if (guestTitle === undefined || !sentence.includes(guestTitle)) return sentence
  const phrases = sentence.split(guestTitle).flatMap((part, index) => (index === 0 ? [part] : [{ guestTitle }, part]))
  return phrases.filter((phrase) => phrase !== '')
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

/**
 * An ignore rule had `ignored` as its first matcher, and an accepted risk had its JSON as the second. A risk had no
 * title, so its ID takes that place.
 */
export function convertMatchers(oldMatchers: readonly string[]): SilenceTarget {
  const [mark, ...matchers] = oldMatchers
  if (mark !== 'ignored') return { matchers: oldMatchers }
  const risk = matchers[0]?.startsWith('{') ? parseJsonObject(matchers[0]) : undefined
  const isRisk = Array.isArray(risk?.subjects) && Array.isArray(risk.alerts)
  return isRisk
    ? { matchers: [], isIgnoreRule: true, risk: { ...risk, title: risk.id } }
    : { matchers, isIgnoreRule: true }
}
