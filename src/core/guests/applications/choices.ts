import { isLetRing, ringsIfWatched } from '../../assessment/assess.ts'
import type { SubjectChange } from '../../cluster/identities.ts'
import { formatDurationText } from '../../format.ts'
import { type CodedFailure, failure, type Result } from '../../result.ts'
import {
  type Application,
  type ApplicationRecord,
  type ApplicationReport,
  DOWN_AFTER_MS,
  type GuestApplications,
} from '../../state/features/applications.ts'
import type { ServiceChange, State } from '../../state/types.ts'
import { listLearning } from './health.ts'
import { listAsChosen } from './listing.ts'
import { findDnsToMarkEssential } from './name-servers.ts'
import { withName } from './names.ts'
import { explainForbiddenPort, formatApplication, type PortCheck, toApplication } from './ports.ts'
import { avoidsLogin } from './protocols.ts'

// This file applies the choices that an operator makes on a guest's screen.

export const MAX_APPLICATIONS = 64

export type ApplicationChoice =
  | (PortCheck & { readonly do: 'add'; readonly name?: string })
  /** `watch` undoes `stop-watching`. So does `confirm`, which also lets the application ring. */
  | { readonly do: 'confirm' | 'unconfirm' | 'stop-watching' | 'watch' | 'delete'; readonly id: string }
  /** Without a name, an application gets that of its title or its port back. */
  | { readonly do: 'rename'; readonly id: string; readonly name?: string }
  | { readonly do: 'mark-essential'; readonly id: string; readonly isEssential: boolean }
  | { readonly do: 'set-down-after'; readonly id: string; readonly downAfterMs?: number }
  | { readonly do: 'allow-restart'; readonly isAllowed: boolean }

/** The owner's answer to whether the failure of an application should ring. */
export type RingAnswer = { readonly id: string; readonly rings: boolean }

export type ChoiceFailure = 'not-found' | 'configured' | 'forbidden-port' | 'too-many' | 'not-applicable'

/** `clause` completes a sentence that begins with the operator's name and ends with the guest's. */
type ChoiceResult = Result<{ record: ApplicationRecord; clause: string }, CodedFailure<ChoiceFailure>>

const CONFIGURED = failure('configured', 'This is set under `applications` in the configuration. Change it there.')
const NOT_WATCHED = failure('not-applicable', 'This application is not watched yet. Choose "Let it ring" first.')

export function applyChoice(guest: GuestApplications, choice: ApplicationChoice): ChoiceResult {
  if (choice.do === 'add') return addApplication(guest, choice)
  if (choice.do === 'allow-restart') return allowRestart(guest, choice.isAllowed)
  const application = [...listAsChosen(guest), ...listLearning(guest)].find(({ id }) => id === choice.id)
  if (application === undefined) return failure('not-found', 'The guest has no such application.')
  switch (choice.do) {
    case 'confirm':
      return confirm(guest, application)
    case 'unconfirm':
      return undoConfirmation(guest, application)
    case 'rename':
      return rename(guest, application, choice.name)
    case 'delete':
      return deleteApplication(guest, application)
    case 'stop-watching':
      return store(guest, { ...application, isIgnored: true }, 'stopped watching')
    case 'watch':
      return store(guest, { ...application, isIgnored: false }, 'resumed watching')
    case 'set-down-after':
      return setDownAfter(guest, application, choice.downAfterMs)
    case 'mark-essential': {
      const { isEssential } = choice
      return store(
        guest,
        { ...application, isEssential },
        isEssential ? 'set the mark "essential" on' : 'removed the mark "essential" from',
      )
    }
  }
}

function allowRestart(guest: GuestApplications, isAllowed: boolean): ChoiceResult {
  if (guest.policy.mayRestart !== undefined) return CONFIGURED
  const dns = isAllowed ? findDnsToMarkEssential(guest) : undefined
  const applications = guest.record.applications.map((each) => (each === dns ? { ...each, isEssential: true } : each))
  return {
    ok: true,
    record: { ...guest.record, applications, mayRestart: isAllowed, chosenMs: guest.now.wallMs },
    clause: `turned ${isAllowed ? 'on' : 'off'} restarts for dead applications${dns ? ', and marked the DNS as essential,' : ''} in`,
  }
}

function confirm(guest: GuestApplications, application: Application): ChoiceResult {
  const changes = ringsIfWatched(application) ? {} : ({ choice: 'ring', avoidsLogin: undefined } as const)
  return store(guest, { ...application, ...changes, isIgnored: false }, 'turned on ringing for')
}

function setDownAfter(guest: GuestApplications, application: Application, downAfterMs?: number): ChoiceResult {
  if (guest.policy.downAfterMs !== undefined) return CONFIGURED
  const verb = `allowed ${formatDurationText(downAfterMs ?? DOWN_AFTER_MS)} of downtime for`
  return store(guest, { ...application, downAfterMs }, verb)
}

function addApplication(guest: GuestApplications, choice: Extract<ApplicationChoice, { do: 'add' }>): ChoiceResult {
  const reason = explainForbiddenPort(choice)
  if (reason !== undefined) return failure('forbidden-port', `The watchdog does not probe this, because ${reason}.`)
  const added = toApplication(choice)
  const present = guest.record.applications.find(({ id }) => id === added.id)
  return store(guest, { ...added, replaced: present?.origin === 'found' ? present : present?.replaced }, 'added')
}

function undoConfirmation(guest: GuestApplications, application: Application): ChoiceResult {
  if (application.origin === 'configured') return CONFIGURED
  if (application.origin === 'added')
    return failure('not-applicable', 'An application that you have added always rings.')
  if (!isListed(guest, application)) return NOT_WATCHED
  const result = store(guest, { ...application, choice: 'warn', avoidsLogin: undefined }, 'chose only a warning for')
  if (result.ok && !isListed({ ...guest, record: result.record }, application))
    return failure('not-applicable', 'It is watched only because you let it ring. Choose "Stop watching" instead.')
  return result
}

function rename(guest: GuestApplications, application: Application, name: string | undefined): ChoiceResult {
  if (!isListed(guest, application)) return NOT_WATCHED
  const renamed = { ...application, name }
  return store(guest, renamed, `renamed ${formatTitle(guest.record, application)} to`)
}

/** Its outage ends with it, and so do its alert and a restart that was announced only for it. */
function deleteApplication({ record, now }: GuestApplications, application: Application): ChoiceResult {
  if (application.origin === 'configured') return CONFIGURED
  if (application.origin !== 'added')
    return failure('not-applicable', 'This application would be found again. Choose "Stop watching" instead.')
  const { replaced } = application
  const applications = record.applications.flatMap((each) => (each.id === application.id ? (replaced ?? []) : each))
  const down = record.down.filter(({ id }) => id !== application.id)
  const absences = record.absences?.filter(({ id }) => id !== application.id)
  const stalls = record.stalls?.filter(({ id }) => id !== application.id)
  const learned = replaced === undefined ? forgetPort(record, application) : {}
  return {
    ok: true,
    record: { ...record, ...learned, applications, down, absences, stalls, chosenMs: now.wallMs },
    clause: `deleted ${formatTitle(record, application)} from`,
  }
}

const formatTitle = (record: ApplicationRecord, application: Application) =>
  formatApplication(withName(record, application))

/** Another application may be on this port when it is found or added again. */
function forgetPort(record: ApplicationRecord, { id, port }: Application): Partial<ApplicationRecord> {
  const { [id]: _login, ...logins } = record.logins ?? {}
  const { [port]: _name, ...titleNames } = record.titleNames ?? {}
  return { logins, titleNames, lockedTitlePorts: record.lockedTitlePorts?.filter((each) => each !== port) }
}

const isListed = (guest: GuestApplications, { id }: Application) => listAsChosen(guest).some((each) => each.id === id)

/** Applies answers that were given in bulk. They change no probe, because some applications lock a client out. */
export function applyAnswers(
  guest: GuestApplications,
  answers: readonly RingAnswer[],
): Result<{ record: ApplicationRecord }, CodedFailure<ChoiceFailure>> {
  let { record } = guest
  for (const { id, rings } of answers) {
    const application = listAsChosen(guest).find((each) => each.id === id)
    if (application?.origin !== 'found')
      return failure('not-found', `The watchdog has found no application ${id} in it. List the applications again.`)
    const answered: Application = {
      ...application,
      choice: rings ? 'ring' : 'warn',
      avoidsLogin: avoidsLogin(application),
    }
    const applications = record.applications.map((each) => (each.id === id ? answered : each))
    const stalls = record.stalls?.filter((each) => rings || each.id !== id)
    record = { ...record, applications, stalls, chosenMs: guest.now.wallMs }
  }
  return { ok: true, record }
}

function store({ policy, record, now }: GuestApplications, application: Application, verb: string): ChoiceResult {
  if (policy.checks.some(({ id }) => id === application.id)) return CONFIGURED
  const others = record.applications.filter(({ id }) => id !== application.id)
  if (others.length === record.applications.length && others.length >= MAX_APPLICATIONS)
    return failure(
      'too-many',
      `A guest can have ${MAX_APPLICATIONS} applications. List further ones in the configuration.`,
    )
  const down = record.down.filter(({ id }) => id !== application.id || !application.isIgnored)
  const absences = record.absences?.filter(({ id }) => id !== application.id || !application.isIgnored)
  const stalls = record.stalls?.filter(({ id }) => id !== application.id || isLetRing(application))
  return {
    ok: true,
    record: { ...record, absences, stalls, applications: [...others, application], down, chosenMs: now.wallMs },
    clause: `${verb} ${formatTitle(record, application)} in`,
  }
}

/** Ends the record of a guest that has gone, or moves it to the ID under which that was restored, as with ignore rules. */
export function followIdentity(
  state: State,
  { from, to, movesRulesBeforeMs = Infinity }: SubjectChange,
): ServiceChange[] {
  const collection = 'guestApplications'
  const key = `${from.cluster}/${from.guest}`
  const record = state.guestApplications[key]
  if (record === undefined) return []
  const removal = { collection, key, value: undefined } as const
  const newKey = `${from.cluster}/${to?.guest}`
  const { applications, mayRestart, chosenMs, restarts, logins, protocols, mutePorts, history } = record
  const { titleNames, formerTitleNames, lockedTitlePorts } = record
  const hasOwnChoices = state.guestApplications[newKey]?.chosenMs !== undefined
  if (to === undefined || hasOwnChoices || (chosenMs ?? 0) >= movesRulesBeforeMs) return [removal]
  const learned = { logins, protocols, mutePorts, titleNames, formerTitleNames, lockedTitlePorts, history }
  const value = { ...learned, applications, mayRestart, chosenMs, restarts, down: [] }
  return [removal, { collection, key: newKey, value }]
}

/** These holds keep a guest from being restarted, even if that were allowed. */
const LASTING_HOLDS = ['needed', 'tag', 'privilege']

export function isConsentOffered({
  mayRestart,
  isRestartConfigured,
  restartHold,
  applications,
}: ApplicationReport): boolean {
  if (mayRestart || isRestartConfigured || LASTING_HOLDS.includes(restartHold?.code ?? '')) return false
  return applications.some(({ state }) => state !== 'ignored' && state !== 'learning')
}
