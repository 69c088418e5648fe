import { addUser, setPassword } from '../../app/access/manage.ts'
import { changedLines } from '../../app/setup/draft.ts'
import { forgetPendingToken } from '../../app/setup/pending-token.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { RiskCode } from '../../config/risks/risk.ts'
import { risks } from '../../config/risks/risks.ts'
import type { Exit } from '../exit-codes.ts'
import { SetupStopped } from './dialogue.ts'
import { pageAddress } from './page.ts'
import { settlePrivileges } from './privileges.ts'
import { applyConfiguration, clientFor, recover, showFirstStatus } from './running-watchdog.ts'
import type { Session } from './session.ts'

/**
 * The risks that are not repeated at the end, because a setup step has explained them or the `status` checklist shows
 * them.
 */
const EXPLAINED_RISKS: readonly RiskCode[] = [
  'nothing-to-cycle',
  'never-recovered',
  'one-channel',
  'nobody-outside',
  'carrier-unknown',
  'state-out-of-reach',
]

export type Ending = {
  readonly before: Configuration
  /** Overrides the default confirmation prompt for writing the changes. */
  readonly question?: string
  /** Whether pressing Enter writes the changes. */
  readonly isRecommended: boolean
  readonly showsPage: boolean
  readonly showsStatus: boolean
  /** Runs work that must not be interrupted halfway. */
  readonly uninterrupted: <T>(work: () => Promise<T>) => Promise<T>
}

/** Shows the changes, and after a confirmation grants the privileges, writes the files and starts the watchdog. */
export async function finish(session: Session, ending: Ending): Promise<Exit> {
  const { dialogue, installation, options } = session
  const text = session.draft.text()
  const isChanged = text !== installation.original
  const wasRunning = (await clientFor(session).call('health')).ok
  // A service may have been stopped on purpose, so starting it needs consent even if nothing is written.
  const starts = installation.kind === 'service' && options.start !== false && !wasRunning
  if (isChanged || session.login !== undefined) showChanges(session, ending.before)
  else dialogue.say('plain', 'The configuration is unchanged.')
  if (isChanged || session.login !== undefined || starts) {
    const start = `start the watchdog in ${session.configuration().mode} mode`
    const question =
      ending.question ??
      (!starts ? 'Save these changes?' : isChanged ? `Save these changes and ${start}?` : `Do you want to ${start}?`)
    if (!(await dialogue.confirm(question, ending.isRecommended, { option: 'yes' })))
      throw new SetupStopped('no', 'Nothing was written.')
  }
  const revocations = await settlePrivileges(session, ending.before)
  if (installation.hasChanged()) {
    throw new SetupStopped('cannotCreate', `${installation.file} was changed while setup was running. Run setup again.`)
  }
  const written = await ending.uninterrupted(() => write(session, isChanged ? text : undefined, wasRunning))
  if (written.exit !== 'ok') return written.exit
  forgetPendingToken(installation, session.configuration())
  for (const revoke of revocations) await revoke()

  const configuration = session.configuration()
  if (isChanged && configuration.pair !== undefined) {
    dialogue.say('warning', 'Apply the same changes and secrets to the other watchdog instances.')
  }
  const next = [...session.nextCommands].map(([words, purpose]) => `${session.command(words)}\n    ${purpose}`)
  if (next.length > 0) dialogue.say('plain', ['Next:', ...next].join('\n'))
  dialogue.say(
    'end',
    ending.showsPage
      ? `Done. The web page ${written.isRunning ? 'is' : 'will be'} at ${pageAddress(configuration)}`
      : 'Done.',
  )
  const hasNewUps = JSON.stringify(configuration.ups?.policy) !== JSON.stringify(ending.before.ups?.policy)
  if (ending.showsStatus && written.isRunning && options.start !== false) await showFirstStatus(session, hasNewUps)
  return 'ok'
}

function showChanges(session: Session, before: Configuration): void {
  const { dialogue, installation, login } = session
  const text = session.draft.text()
  const lines = changedLines(installation.original ?? '', text)
  if (lines.length > 0) {
    dialogue.say('plain', `${installation.original === undefined ? 'New file' : 'Changes to'} ${installation.file}:`)
    dialogue.say(
      'copy',
      (installation.original === undefined ? text.trimEnd() : lines.join('\n')).replaceAll(/^(?=.)/gm, '    '),
    )
  }
  const more = [
    ...(installation.filesUsedBy(text).length === 0
      ? []
      : [
          `Secrets will be stored in ${installation.secretsDirectory}, which only ${installation.owner ? 'root and the service' : 'you'} can read.`,
        ]),
    ...(login === undefined ? [] : [`${login.name} will be able to log in to the web page with the new password.`]),
  ]
  if (more.length > 0) dialogue.say('plain', more.join('\n'))
  const machine = session.surroundings.machine
  const known = new Set(risks(before, machine).map(({ sentence }) => sentence))
  const added = risks(session.configuration(), machine).filter(
    ({ code, sentence }) => !known.has(sentence) && !EXPLAINED_RISKS.includes(code),
  )
  for (const [first, ...alike] of Map.groupBy(added, ({ code }) => code).values()) {
    const more = alike.length === 0 ? '' : ` \`config check\` lists ${alike.length} more like this.`
    dialogue.say('warning', `${first?.sentence} ${first?.remedy}${more}`)
  }
}

/** Writes and applies the configuration. If the watchdog rejects it, the previous configuration is restored. */
async function write(
  session: Session,
  text: string | undefined,
  wasRunning: boolean,
): Promise<{ exit: Exit; isRunning?: boolean }> {
  const { dialogue, installation, options } = session
  const backup = text === undefined ? undefined : installation.commit(text)
  if (text !== undefined) {
    dialogue.say(
      'good',
      `Wrote ${installation.file}.${backup === undefined ? '' : ` The previous version was saved as ${backup}.`}`,
    )
  }
  const isNeeded = options.start !== false && (text !== undefined || !wasRunning)
  const applied = isNeeded ? await applyConfiguration(session) : ({ ok: true, isRunning: wasRunning } as const)
  if (!applied.ok && backup !== undefined) {
    installation.restore(backup)
    await recover(session, wasRunning)
    dialogue.say('error', `${applied.sentence} The previous configuration was restored.`)
    return { exit: 'configuration' }
  }
  const hasLogin = await createLogin(session)
  if (!applied.ok) dialogue.say('error', applied.sentence)
  return applied.ok ? { exit: hasLogin ? 'ok' : 'state', isRunning: applied.isRunning } : { exit: 'unavailable' }
}

async function createLogin(session: Session): Promise<boolean> {
  const { login, installation, dialogue } = session
  if (login === undefined) return true
  const { stateDirectory } = session.configuration()
  installation.ensureStateDirectory(stateDirectory)
  const added = await addUser(stateDirectory, { ...login, role: 'operator' })
  const done =
    !added.ok && added.code === 'exists' ? await setPassword(stateDirectory, login.name, login.password) : added
  if (!done.ok)
    dialogue.say('error', `The login was not created. ${done.sentence} Run: ${session.command('setup page')}`)
  return done.ok
}
