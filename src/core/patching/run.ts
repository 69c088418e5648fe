import { count, durationText } from '../phrase.ts'
import { type At, elapsedMs } from '../time.ts'

export const PATCH_STATES = [
  'waiting',
  'running',
  'updated',
  'unchanged',
  'failed',
  'rolled-back',
  'unknown',
  'skipped',
] as const
export type PatchState = (typeof PATCH_STATES)[number]

export type PatchedGuest = {
  readonly name: string
  readonly state: PatchState
  /** The Ansible task that is running or that failed. */
  readonly step?: string
  readonly error?: string
  readonly packages?: number
  readonly held?: number
  readonly reboot?: 'done' | 'due'
  /** Instructions for undoing the change, while that is still possible. */
  readonly wayBack?: string
  /** The reason why the guest cannot be patched, such as `it has no apt`. */
  readonly skipped?: string
}

/** A progress report from Ansible. Each guest's entry replaces the previous one, so a report can safely be repeated. */
export type PatchReport = {
  readonly run: string
  readonly playbook?: string
  readonly guests: readonly PatchedGuest[]
  readonly ended?: boolean
  /** The reason why the run ended before the playbook finished. */
  readonly error?: string
}

export type PatchRun = {
  readonly id: string
  readonly playbook?: string
  readonly state: 'running' | 'succeeded' | 'failed'
  readonly startedAt: At
  readonly reportedAt: At
  readonly guests: readonly PatchedGuest[]
  readonly error?: string
}

export function applyPatchReport(run: PatchRun | undefined, report: PatchReport, now: At): PatchRun {
  const guests = [...new Map([...(run?.guests ?? []), ...report.guests].map((guest) => [guest.name, guest])).values()]
  const known = {
    id: report.run,
    playbook: run?.playbook ?? report.playbook,
    startedAt: run?.startedAt ?? now,
    reportedAt: now,
  }
  if (report.ended !== true) return { ...known, state: 'running', guests }
  const { error } = report
  return {
    ...known,
    error,
    state: error === undefined && guests.every(isDone) ? 'succeeded' : 'failed',
    guests: guests.map((guest) => (guest.state === 'running' ? { ...guest, state: 'unknown' } : guest)),
  }
}

const isDone = ({ state }: PatchedGuest) => state === 'updated' || state === 'unchanged' || state === 'skipped'

const MAX_LISTED_GUESTS = 10
const MAX_DETAILED_FAILURES = 3

/** Describes the progress of a run. For a finished run, this is the text of its only notification. */
export function summaryOf({ state, guests, error, startedAt, reportedAt }: PatchRun): string {
  const progress = `${guests.filter(isDone).length} of ${count(guests.length, 'guest')}`
  if (state === 'running') return `Guest patching is running: ${progress} done.`
  const named = (label: string, fits: (guest: PatchedGuest) => boolean) => {
    const names = guests
      .filter(fits)
      .map(({ name, skipped }) => (skipped === undefined ? name : `${name} (${skipped})`))
    const more = names.length > MAX_LISTED_GUESTS ? ` and ${names.length - MAX_LISTED_GUESTS} more` : ''
    return names.length === 0 ? undefined : `${label}: ${names.slice(0, MAX_LISTED_GUESTS).join(', ')}${more}.`
  }
  const troubled = guests.filter((guest) => !isDone(guest) && guest.state !== 'waiting')
  return [
    state === 'succeeded'
      ? `Guest patching finished: ${count(guests.length, 'guest')} checked in ${durationText(elapsedMs(startedAt, reportedAt))}.`
      : `Guest patching stopped ${guests.length === 0 ? 'before its first guest' : `with ${progress} done`}.`,
    error,
    ...troubled.slice(0, MAX_DETAILED_FAILURES).map(describePatchFailure),
    named('Also failed', (guest) => troubled.includes(guest, MAX_DETAILED_FAILURES)),
    named('Updated', (guest) => guest.state === 'updated'),
    named('Rebooted', (guest) => isDone(guest) && guest.reboot === 'done'),
    named('Reboot due', (guest) => isDone(guest) && guest.reboot === 'due'),
    named('Packages held back', ({ held = 0 }) => held > 0),
    named('Skipped', (guest) => guest.state === 'skipped'),
    named('Not touched', (guest) => guest.state === 'waiting'),
    state === 'failed' ? 'To continue, fix the cause and run patch-guests again.' : undefined,
  ]
    .filter((part) => part !== undefined)
    .join(' ')
}

function describePatchFailure({ name, state, step, error, wayBack }: PatchedGuest): string {
  const at = step === undefined ? '' : ` at "${step}"`
  const why = error === undefined ? '' : `: ${error.replace(/\.$/, '')}`
  const what =
    state === 'unknown' ? `${name} was interrupted${at}, and its state is unknown.` : `${name} failed${at}${why}.`
  if (state === 'rolled-back') return `${what} It was rolled back to its snapshot.`
  return wayBack === undefined ? what : `${what} ${wayBack}`
}
