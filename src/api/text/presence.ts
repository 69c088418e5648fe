import type { Host } from '../status.ts'
import { formatDurationText } from './format.ts'

const RESPONSIBLE_LABELS = {
  owner: 'its owner',
  plan: 'the power failure plan',
  update: 'an update',
  recovery: 'recovery',
} as const

/**
 * Returns a line such as `off for 2 h (caused by its owner): it draws only standby power`. There is none if the state
 * says no more than the verdict.
 */
export function describePresence({ presence }: Host): string[] {
  if (presence === undefined) return []
  const { state, since, by, evidence, reason, isGuess } = presence
  if (['replies', 'replied-recently', 'no-reply', 'wedged'].includes(evidence)) return []
  const cause =
    by === undefined || state === 'failed' || state === 'unknown' ? '' : ` (caused by ${RESPONSIBLE_LABELS[by]})`
  return [`${isGuess ? 'probably ' : ''}${state} for ${formatDurationText(since.agoMs)}${cause}: ${reason}`]
}
