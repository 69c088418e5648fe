import { type BootLogTail, mergeBootLogTail } from './boot-log-tail.ts'
import {
  detectHardwareError,
  diagnoseFromExternalEvidence,
  diagnoseFromNetconsole,
  diagnoseFromPstore,
  findEarlyBootMatches,
  findPeerFenceLine,
} from './external-evidence.ts'
import { detectHungNetworkCard } from './hung-card.ts'
import { JOURNAL_RULES, wasWatchdogOpen } from './journal-rules.ts'
import { showsUpsmonShutdown } from './live.ts'
import { findLastMatch, findLogMatches } from './log-matches.ts'
import {
  type Confidence,
  type EvidenceLine,
  REBOOT_CAUSES,
  type RebootCause,
  type RebootDiagnosis,
  type RebootEvidence,
  type RebootVerdict,
} from './types.ts'

/**
 * Determines why a node rebooted. If the evidence fits several causes, the result is `abrupt-undetermined` rather than
 * a guess. The result then lists the additional evidence that would identify the cause.
 */
export function classifyReboot(evidence: RebootEvidence): RebootVerdict {
  const verdict = findVerdict(evidence)
  const wasOnBattery = [evidence.previous, evidence.copy].some((boot) => showsUpsmonShutdown(boot?.lines ?? []))
  return wasOnBattery ? { ...verdict, wasOnBattery } : verdict
}

function findVerdict(rawEvidence: RebootEvidence): RebootVerdict {
  if (rawEvidence.external.timer === 'test')
    return buildVerdict(rawEvidence, { cause: 'timer-test', confidence: 'certain', lines: [] })
  const tail = mergeBootLogTail(rawEvidence)
  const evidence = withInferredHaState(rawEvidence, tail)
  const hungCard = tail && detectHungNetworkCard(tail)
  const hang = hungCard?.diagnosis
  const findings = addNicHangDiagnosis(withBootStatus(listCandidateDiagnoses(evidence, tail), evidence), hang)
  // Prefer a cause that is certain to one that is only probable, regardless of its source.
  const best = findings.find(({ confidence }) => confidence === 'certain') ?? findings[0]
  // A hung network card does not reset a node by itself, so the reboot may have another cause. The verdict then
  // mentions both the cause and the hang.
  const toVerdict = (finding: RebootDiagnosis, before?: RebootCause) => {
    if (hungCard === undefined || (hungCard.diagnosis.confidence === 'possible' && best !== hang))
      return buildVerdict(evidence, finding, before === undefined ? {} : { before })
    const lines = [...new Set([...finding.lines, ...hungCard.diagnosis.lines])]
    const verdict = buildVerdict(
      evidence,
      { ...finding, lines },
      finding === hang ? {} : { before: hungCard.diagnosis.cause },
    )
    return { ...verdict, sentence: `${verdict.sentence} ${hungCard.sentence}` }
  }
  const ownCycle = evidence.external.ownCycle
  if (ownCycle !== undefined) {
    const line: EvidenceLine = { source: 'watchdog', text: `${ownCycle.reason} (operation ${ownCycle.operation})` }
    const finding: RebootDiagnosis = {
      cause: 'own-cycle',
      confidence: 'certain',
      lines: [line, ...(best?.lines ?? [])],
    }
    const verdict = toVerdict(finding, best === undefined || isExternalCause(best) ? undefined : best.cause)
    const { plannedAs } = ownCycle
    return plannedAs === undefined
      ? verdict
      : { ...verdict, plannedAs, sentence: `${verdict.sentence} ${PLANNED_CYCLE_NOTES[plannedAs]}` }
  }
  if (best === undefined) return buildUndeterminedVerdict(evidence, tail)
  const earlierFinding = isExternalCause(best) ? findings.find((finding) => !isExternalCause(finding)) : undefined
  if (earlierFinding === undefined) return toVerdict(best)
  return toVerdict({ ...best, lines: [...best.lines, ...earlierFinding.lines] }, earlierFinding.cause)
}

const PLANNED_CYCLE_NOTES = {
  test: 'The power cycle was a recovery test.',
  request: 'An operator requested the power cycle.',
  'power-failure': 'The power cycle started it after a power failure.',
}

/**
 * Appends the diagnosis of a hung network card as the last candidate cause.
 *
 * A hung card can look like a stalled host, because tasks that wait for the card are logged as blocked. The
 * `host-stall` candidate is therefore removed if the hang is `probable` or `certain`.
 */
function addNicHangDiagnosis(findings: readonly RebootDiagnosis[], hang: RebootDiagnosis | undefined) {
  if (hang === undefined) return findings
  return [...findings.filter(({ cause }) => cause !== 'host-stall' || hang.confidence === 'possible'), hang]
}

/** The timer's boot status proves that it reset the node. Whatever explains why it expired is the better answer. */
function withBootStatus(findings: readonly RebootDiagnosis[], evidence: RebootEvidence): readonly RebootDiagnosis[] {
  const match = findLastMatch(findEarlyBootMatches(evidence), 'timer-fired')
  if (match === undefined) return findings
  const lines = [{ source: 'current', text: match.line.text }] as const
  const causes = findings.filter((finding) => !isExternalCause(finding) && finding.cause !== 'watchdog-reset')
  if (causes.length === 0) return [{ cause: 'watchdog-reset', confidence: 'certain', lines }]
  return causes.map((finding) => ({ ...finding, lines: [...finding.lines, ...lines] }))
}

/** Reports whether the cause is an external power cut or reset, which may have followed an earlier problem. */
const isExternalCause = ({ cause }: RebootDiagnosis) => cause === 'power-loss' || cause === 'hard-reset'

function listCandidateDiagnoses(evidence: RebootEvidence, tail: BootLogTail | undefined): readonly RebootDiagnosis[] {
  const journalDiagnoses = tail === undefined ? [] : JOURNAL_RULES.map((rule) => rule(tail, evidence))
  const kernelDiagnosis = diagnoseFromPstore(evidence) ?? diagnoseFromNetconsole(evidence)
  const diagnoses = [
    ...journalDiagnoses,
    kernelDiagnosis,
    detectHardwareError(evidence),
    diagnoseFromOwnShutdown(evidence, tail),
    diagnoseFromExternalEvidence(evidence),
  ].filter((finding) => finding !== undefined)
  return kernelDiagnosis?.cause === 'watchdog-reset'
    ? diagnoses.map((finding) => confirmWithKernelEvidence(finding, kernelDiagnosis))
    : diagnoses
}

/** If the end of the journal is not available, the watchdog's own record shows that it shut the node down. */
function diagnoseFromOwnShutdown({ external }: RebootEvidence, tail?: BootLogTail): RebootDiagnosis | undefined {
  if (external.ownShutdown === undefined || tail?.endMissing === false) return undefined
  return {
    cause: 'clean-shutdown',
    confidence: 'probable',
    lines: [{ source: 'watchdog', text: external.ownShutdown }],
  }
}

/**
 * Raises the confidence of a watchdog reset to `certain` if two sources agree. The journal shows why the node stopped
 * feeding its watchdog timer, and the kernel's last messages confirm that the timer expired.
 */
function confirmWithKernelEvidence(finding: RebootDiagnosis, kernelDiagnosis: RebootDiagnosis): RebootDiagnosis {
  const isWatchdogExpiry = finding.cause === 'quorum-loss-fence' || finding.cause === 'ha-client-expired'
  if (!isWatchdogExpiry || finding.confidence === 'certain' || kernelDiagnosis.confidence !== 'certain') return finding
  return { ...finding, confidence: 'certain', lines: [...finding.lines, ...kernelDiagnosis.lines] }
}

/** Sets an unknown `haActive` to true if the journal of this node or another node shows that HA was active. */
function withInferredHaState(evidence: RebootEvidence, tail: BootLogTail | undefined): RebootEvidence {
  if (evidence.external.haActive !== undefined) return evidence
  const wasOpen = tail !== undefined && !tail.endMissing && wasWatchdogOpen(tail)
  if (!wasOpen && findPeerFenceLine(evidence) === undefined) return evidence
  return { ...evidence, external: { ...evidence.external, haActive: true } }
}

/** The reboot causes that may leave no trace in the journal, because its last 30 seconds do not reach the disk. */
const UNLOGGED_CAUSES: readonly RebootCause[] = ['power-loss', 'panic', 'hard-reset', 'watchdog-reset', 'host-stall']

function buildUndeterminedVerdict(evidence: RebootEvidence, tail: BootLogTail | undefined): RebootVerdict {
  const peerFenceLine = findPeerFenceLine(evidence)
  const peerLines = peerFenceLine === undefined ? [] : [peerFenceLine]
  if (tail === undefined || tail.endMissing) {
    return buildVerdict(evidence, {
      cause: 'cannot-tell',
      confidence: 'possible',
      lines: [...findAbruptShutdownEvidence(evidence), ...peerLines],
    })
  }
  const lines: EvidenceLine[] = [
    { source: tail.getLineSource(tail.lines.length - 1), text: tail.lines.at(-1) ?? '' },
    ...findAbruptShutdownEvidence(evidence),
    ...peerLines,
  ]
  const { haActive, timer } = evidence.external
  const couldBe = UNLOGGED_CAUSES.filter((cause) => cause !== 'watchdog-reset' || haActive !== false || timer)
  return buildVerdict(evidence, { cause: 'abrupt-undetermined', confidence: 'possible', lines }, { couldBe })
}

/** Returns the log lines of the current boot which show that the previous boot ended abruptly. */
function findAbruptShutdownEvidence(evidence: RebootEvidence): EvidenceLine[] {
  return findEarlyBootMatches(evidence)
    .filter(({ kind }) => kind === 'recovered-disk' || kind === 'journal-unclean' || kind === 'pstore')
    .map(({ line }) => ({ source: 'current', text: line.text }))
}

function buildVerdict(
  evidence: RebootEvidence,
  finding: RebootDiagnosis,
  details: { readonly before?: RebootCause; readonly couldBe?: readonly RebootCause[] } = {},
): RebootVerdict {
  return {
    ...finding,
    couldBe: [],
    ...details,
    sentence: describeDiagnosis(evidence.node, finding, details),
    missing: listMissingEvidence(evidence, finding),
  }
}

/** Describes the cause and its certainty for users. */
function describeDiagnosis(
  node: string,
  { cause, confidence }: RebootDiagnosis,
  { before, couldBe = [] }: { readonly before?: RebootCause; readonly couldBe?: readonly RebootCause[] },
): string {
  const summary = `${node}: ${REBOOT_CAUSES[cause]}`
  // The description of an unknown cause already states the uncertainty.
  const confidenceNote = isUnknownCause(cause) ? '' : CONFIDENCE_NOTES[confidence]
  const earlierCauseNote = before === undefined ? '' : ` Before that: ${REBOOT_CAUSES[before]}`
  const possibleCausesNote = couldBe.length === 0 ? '' : ` Possible causes: ${couldBe.map(formatCause).join(', ')}.`
  return `${summary}${confidenceNote}${earlierCauseNote}${possibleCausesNote}`
}

const CONFIDENCE_NOTES: Readonly<Record<Confidence, string>> = {
  certain: '',
  probable: ' This cause is likely, but not certain.',
  possible: ' This is only a guess.',
}

const isUnknownCause = (cause: RebootCause) => cause === 'abrupt-undetermined' || cause === 'cannot-tell'

/** Formats a cause such as `power-loss` as `power loss`. */
const formatCause = (cause: RebootCause) => cause.replaceAll('-', ' ')

/**
 * Lists the missing evidence that would have helped to explain the reboot. The list is empty if the cause is certain.
 */
function listMissingEvidence(evidence: RebootEvidence, { cause, confidence }: RebootDiagnosis): string[] {
  if (confidence === 'certain') return []
  const { previous, copy, currentBoot, external } = evidence
  const missing: string[] = []
  if (previous === undefined || previous.lines.length === 0)
    missing.push('the journal of the previous boot (is it persistent? does the token have Sys.Syslog?)')
  else if (previous.endMissing) missing.push('the end of the previous boot’s journal')
  if (copy === undefined) missing.push('the watchdog’s copy of the journal’s last lines')
  if (external.netconsole === undefined)
    missing.push('netconsole, which sends the kernel’s last messages off the machine')
  if (findLastMatch(findLogMatches(currentBoot?.lines ?? []), 'pstore') !== undefined)
    missing.push('the kernel messages that pstore saved in /var/lib/systemd/pstore on the node')
  if (!isUnknownCause(cause)) return missing
  if (currentBoot === undefined) missing.push('the start of the current boot’s journal')
  if (external.haActive === undefined) missing.push('whether HA was active on the node')
  if (external.upsLost === undefined && external.outletOff === undefined)
    missing.push('UPS or outlet history for the node')
  if (external.controller === undefined) missing.push('the management controller’s event log')
  return missing
}
