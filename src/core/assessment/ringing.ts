import type { Application, ApplicationReport, ApplicationRestart, RingChoice } from '../state/features/applications.ts'

// This file is the only reader of whether an application rings. Its row, its dialogs, its alert and its ring all ask here.

type Restarts = Pick<ApplicationReport, 'restartHold'> & { readonly restart?: Pick<ApplicationRestart, 'stage'> }

/**
 * Returns the choice that applies to a failure. An undecided application warns, because it may have been removed. It rings
 * only if `restarts` shows that restarting its guest has not helped, or waits for a button that cannot be heard.
 */
export function readChoice(
  { choice, isIgnored }: Pick<Application, 'choice' | 'isIgnored'>,
  { restart, restartHold }: Restarts = {},
): RingChoice | 'unwatched' {
  if (isIgnored) return 'unwatched'
  const isBeyondRestarts =
    restart?.stage === 'failed' || restartHold?.code === 'daily-budget' || restartHold?.code === 'unheard'
  return choice === 'undecided' && isBeyondRestarts ? 'ring' : choice
}

export const isLetRing = (application: Application) => readChoice(application) === 'ring'

export const ringsIfWatched = ({ choice }: Application) => readChoice({ choice }) === 'ring'
