import { addUser, setPassword } from '../../app/access/manage-accounts.ts'
import { diffLines } from '../../app/setup/draft.ts'
import { removePendingToken } from '../../app/setup/pending-token.ts'
import { markFirstSetupFinished } from '../../app/setup/unfinished-first-setup.ts'
import type { Configuration } from '../../config/configuration.ts'
import { findConfigurationRisks } from '../../config/risks/risks.ts'
import { formatList } from '../../core/format.ts'
import type { RiskCode } from '../../core/risk-catalog/catalog.ts'
import { describeRisk } from '../../core/risk-catalog/risk.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { recordTestRings } from './channels/test-messages.ts'
import { SetupAbortedError } from './dialogue.ts'
import { passSettingsToNodes } from './node-package.ts'
import { requireProtectedOutlets } from './outlets.ts'
import { reconcilePrivileges, showPrivileges } from './privileges.ts'
import { retireReplacedTokens } from './retire-token.ts'
import {
  applyConfiguration,
  createSessionClient,
  reloadAfterRollback,
  showInitialPlan,
  showInitialStatus,
} from './running-watchdog.ts'
import type { SetupSession } from './session.ts'
import { refuseToAbandonWork } from './unfinished-work.ts'
import { buildWebUiUrl } from './web-ui.ts'

/**
 * Risks to omit from the list at the end of setup. They are already explained by an earlier step or shown in the
 * `status` checklist.
 */
const SUPPRESSED_RISK_CODES: readonly RiskCode[] = [
  'no-power-device',
  'never-recovered',
  'one-channel',
  'nobody-outside',
  'carrier-unknown',
  'state-out-of-reach',
]

export type SaveOptions = {
  readonly previousConfiguration: Configuration
  /** Overrides the default confirmation prompt for writing the changes. */
  readonly question?: string
  /** The text of a configuration whose change has been explained in words, so that it needs no diff. */
  readonly explainedText?: string
  /** Whether pressing Enter writes the changes. */
  readonly confirmByDefault: boolean
  /** Runs work that must not be interrupted halfway. */
  readonly runUninterrupted: <T>(work: () => Promise<T>) => Promise<T>
}

type Ending = {
  readonly previousConfiguration: Configuration
  readonly showPageUrl: boolean
  readonly showStatus: boolean
}

export type FinishOptions = SaveOptions & Ending

type SaveResult = { readonly exit: ExitStatus; readonly isApplied: boolean; readonly isRunning: boolean }

export async function finishSetup(session: SetupSession, options: FinishOptions): Promise<ExitStatus> {
  const { exit, isApplied, isRunning } = await saveChanges(session, options)
  if (isApplied) await printEnding(session, options, isRunning)
  return exit
}

/**
 * Shows the changes and asks for confirmation. It then grants the Proxmox privileges, writes the files and starts the
 * watchdog.
 */
export async function saveChanges(session: SetupSession, saveOptions: SaveOptions): Promise<SaveResult> {
  const { dialogue, installation, options } = session
  const text = session.draft.text()
  const isChanged = text !== installation.original
  const wasRunning = (await createSessionClient(session).call('health')).ok
  // The service may have been stopped on purpose, so ask before starting it even if there are no changes to save.
  const willStart = installation.kind === 'service' && options.start !== false && !wasRunning
  requireProtectedOutlets(session)
  await refuseToAbandonWork(session, saveOptions.previousConfiguration)
  if (isChanged || session.login !== undefined) showChanges(session, saveOptions)
  else dialogue.print('plain', 'The configuration is unchanged.')
  await showPrivileges(session, saveOptions.previousConfiguration)
  if (isChanged || session.login !== undefined || willStart) {
    const startPhrase = `start the watchdog in ${session.configuration().mode} mode`
    const question =
      saveOptions.question ??
      (!willStart
        ? 'Save these changes?'
        : isChanged
          ? `Save these changes and ${startPhrase}?`
          : `Do you want to ${startPhrase}?`)
    if (!(await dialogue.confirm(question, saveOptions.confirmByDefault, { option: 'yes' })))
      throw new SetupAbortedError('no', 'Nothing was written.')
  }
  const revocations = await reconcilePrivileges(session, saveOptions.previousConfiguration)
  // The watchdog may have turned an outlet off while setup waited for an answer.
  await refuseToAbandonWork(session, saveOptions.previousConfiguration)
  if (installation.hasChanged()) {
    throw new SetupAbortedError(
      'cannotCreate',
      `${installation.file} was changed while setup was running. Run setup again.`,
    )
  }
  const writeResult = await saveOptions.runUninterrupted(() =>
    writeAndApply(session, isChanged ? text : undefined, wasRunning),
  )
  if (writeResult.exit !== 'ok') return { exit: writeResult.exit, isApplied: false, isRunning: false }
  removePendingToken(installation, session.configuration())
  if (session.configuration().mode === 'act') markFirstSetupFinished(installation)
  recordTestRings(session)
  for (const revoke of revocations) await revoke()
  const isOldTokenGone = await retireReplacedTokens(session, writeResult.usesOldConfiguration === true)
  await passSettingsToNodes(session, saveOptions.previousConfiguration)
  if (isChanged) nameAbandonedSecrets(session, text)

  if (isChanged && session.configuration().pair !== undefined) {
    dialogue.print('warning', 'Apply the same changes and secrets to the other watchdog instances.')
  }
  return { exit: isOldTokenGone ? 'ok' : 'no', isApplied: true, isRunning: writeResult.isRunning === true }
}

/** The backup that has just been made refers to these files, so deleting them is left to the owner. */
function nameAbandonedSecrets({ dialogue, installation }: SetupSession, text: string): void {
  const files = installation.listAbandonedFiles(text)
  if (files.length === 0) return
  dialogue.print(
    'plain',
    `The configuration no longer uses ${formatList(files)}. Delete ${files.length === 1 ? 'it' : 'them'} once you will not go back to a previous version.`,
  )
}

export function printSuggestedCommands(session: SetupSession): void {
  const next = [...session.suggestedCommands].map(([args, purpose]) => `${session.command(args)}\n    ${purpose}`)
  if (next.length > 0) session.dialogue.print('plain', ['Next:', ...next].join('\n'))
}

export function describePage(session: SetupSession, isRunning: boolean): string {
  const { http } = session.configuration()
  return `The web page ${isRunning ? 'is' : 'will be'} at ${http.url ?? buildWebUiUrl(session, http)}`
}

export async function printEnding(session: SetupSession, ending: Ending, isRunning: boolean): Promise<void> {
  printSuggestedCommands(session)
  session.dialogue.print('end', ending.showPageUrl ? `Done. ${describePage(session, isRunning)}` : 'Done.')
  if (!isRunning || session.options.start === false) return
  const { ups } = session.configuration()
  const hasNewUps = JSON.stringify(ups?.policy) !== JSON.stringify(ending.previousConfiguration.ups?.policy)
  if (ending.showStatus) await showInitialStatus(session, hasNewUps)
  else if (hasNewUps && ups !== undefined) await showInitialPlan(session)
}

function showChanges(session: SetupSession, { previousConfiguration: before, explainedText }: SaveOptions): void {
  const { dialogue, installation, login } = session
  const text = session.draft.text()
  const lines = diffLines(installation.original ?? '', text)
  if (lines.length > 0 && text !== explainedText) {
    dialogue.print('plain', `${installation.original === undefined ? 'New file' : 'Changes to'} ${installation.file}:`)
    dialogue.print(
      'copy',
      (installation.original === undefined ? text.trimEnd() : lines.join('\n')).replaceAll(/^(?=.)/gm, '    '),
    )
  }
  if (text !== installation.original) warnOfLosses(session)
  const note = [
    ...(installation.listReferencedFiles(text).length === 0
      ? []
      : [
          `Secrets will be stored in ${installation.secretsDirectory}, which only ${installation.owner ? 'root and the service' : 'you'} can read.`,
        ]),
    ...(login === undefined ? [] : [`${login.name} will be able to log in to the web page with the new password.`]),
  ]
  if (note.length > 0) dialogue.print('plain', note.join('\n'))
  const machine = session.environment.machine
  const existingRisks = new Set(findConfigurationRisks(before, machine).map(({ sentence }) => sentence))
  const newRisks = findConfigurationRisks(session.configuration(), machine).filter(
    ({ code, sentence }) => !existingRisks.has(sentence) && !SUPPRESSED_RISK_CODES.includes(code),
  )
  for (const [first, ...similarRisks] of Map.groupBy(newRisks, ({ code }) => code).values()) {
    const note = similarRisks.length === 0 ? '' : ` \`config check\` lists ${similarRisks.length} more like this.`
    dialogue.print('warning', `${first && describeRisk(first)}${note}`)
  }
}

function warnOfLosses({ dialogue, draft, installation }: SetupSession): void {
  const endings = new Set(installation.original?.match(/\r\n?|\n/g))
  const losses = [
    ...(endings.size > 1 || endings.has('\r') ? ['its unusual line endings'] : []),
    ...installation.listLostAttributes(),
    ...draft.listLostComments().map((comment) => `the comment "${comment}"`),
  ]
  if (losses.length > 0) dialogue.print('warning', `${installation.file} cannot keep ${formatList(losses)}.`)
}

/** Writes and applies the configuration. If the watchdog rejects it, the previous configuration is restored. */
async function writeAndApply(
  session: SetupSession,
  text: string | undefined,
  wasRunning: boolean,
): Promise<{ exit: ExitStatus; isRunning?: boolean; usesOldConfiguration?: boolean }> {
  const { dialogue, installation, options } = session
  const backup = text === undefined ? undefined : installation.commit(text)
  if (text !== undefined) {
    dialogue.print(
      'good',
      `Wrote ${installation.file}.${backup === undefined ? '' : ` The previous version was saved as ${backup}.`}`,
    )
  }
  const shouldApply = options.start !== false && (text !== undefined || !wasRunning)
  const applyResult = shouldApply
    ? await applyConfiguration(session)
    : ({ ok: true, isRunning: wasRunning, usesOldConfiguration: wasRunning } as const)
  if (!applyResult.ok && backup !== undefined) {
    installation.restore(backup)
    await reloadAfterRollback(session, wasRunning)
    dialogue.print('error', `${applyResult.sentence} The previous configuration was restored.`)
    return { exit: 'configuration' }
  }
  const hasLogin = await createLogin(session)
  if (!applyResult.ok) dialogue.print('error', applyResult.sentence)
  return applyResult.ok
    ? {
        exit: hasLogin ? 'ok' : 'state',
        isRunning: applyResult.isRunning,
        usesOldConfiguration: applyResult.usesOldConfiguration || (wasRunning && !applyResult.isRunning),
      }
    : { exit: 'unavailable' }
}

async function createLogin(session: SetupSession): Promise<boolean> {
  const { login, installation, dialogue } = session
  if (login === undefined) return true
  const { stateDirectory } = session.configuration()
  installation.ensureStateDirectory(stateDirectory)
  const addResult = await addUser(stateDirectory, { ...login, role: 'operator' })
  const result =
    !addResult.ok && addResult.code === 'exists'
      ? await setPassword(stateDirectory, login.name, login.password)
      : addResult
  if (!result.ok)
    dialogue.print('error', `The login was not created. ${result.sentence} Run: ${session.command('setup page')}`)
  return result.ok
}
