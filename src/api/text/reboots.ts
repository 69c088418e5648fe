import { CONFIRMING_EVIDENCE } from '../../core/reboots/advice.ts'
import { REBOOT_CAUSES, type RebootCause } from '../../core/reboots/types.ts'
import type { Reboot, RebootDiagnosisReport } from '../reboots.ts'
import { formatDurationText } from './format.ts'

export const LOG_SOURCE_LABELS: Readonly<Record<RebootDiagnosisReport['lines'][number]['source'], string>> = {
  previous: 'the previous boot',
  current: 'the next boot',
  copy: 'the watchdog’s copy',
  netconsole: 'netconsole',
  peers: 'its peers',
  watchdog: 'the watchdog',
}

/**
 * Formats how certain the diagnosed cause of a reboot is, as a suffix such as `, probable`. The suffix is empty if the
 * cause is unknown.
 */
export function formatConfidenceSuffix({ cause, confidence }: RebootDiagnosisReport): string {
  return cause === 'abrupt-undetermined' || cause === 'cannot-tell' ? '' : `, ${confidence}`
}

/** Describes how long the node was down, if both the start and the end of the downtime are known. */
export function formatDowntimeSuffix(
  verdict: RebootDiagnosisReport & Partial<Pick<Reboot, 'began' | 'lastLife'>>,
): string {
  const { began, lastLife } = verdict
  return began === undefined || lastLife === undefined
    ? ''
    : `; down for ${formatDurationText(lastLife.agoMs - began.agoMs)}`
}

function formatConfirmationHint(cause: RebootCause): string {
  const evidence = CONFIRMING_EVIDENCE[cause]
  return evidence === undefined ? '' : ` To confirm this, you would need ${evidence}.`
}

/** Lists other possible causes of a reboot that would leave the same evidence, and explains how to tell them apart. */
export function describeAlternativeCauses(verdict: RebootDiagnosisReport): string[] {
  return verdict.couldBe.map((cause) => `${cause}: ${REBOOT_CAUSES[cause]}${formatConfirmationHint(cause)}`)
}
