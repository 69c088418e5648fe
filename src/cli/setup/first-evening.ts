import { findInstallation } from '../../app/setup/installation.ts'
import {
  isFirstSetupUnfinished,
  markFirstSetupFinished,
  markFirstSetupUnfinished,
} from '../../app/setup/unfinished-first-setup.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { turnOffDryRun } from './act-mode.ts'
import { askAboutApplications, warnOfUnanswered } from './application-answers.ts'
import { SetupAbortedError } from './dialogue.ts'
import {
  describePage,
  type FinishOptions,
  printEnding,
  printSuggestedCommands,
  type SaveOptions,
  saveChanges,
} from './finish.ts'
import { checkAllPrivileges } from './privileges.ts'
import { requireRunningWatchdog, showInitialStatus, waitForFirstRound } from './running-watchdog.ts'
import { SetupSession } from './session.ts'

/** Reports whether a person is there to wait for the running watchdog, and to answer for it. */
export function mayAskRunningWatchdog({ dialogue, options }: SetupSession): boolean {
  return dialogue.isAttended && options.start !== false
}

/** Saves the first configuration, and goes on with the questions that need a running watchdog. */
export async function finishFirstSetup(session: SetupSession, options: FinishOptions): Promise<ExitStatus> {
  const { exit, isApplied, isRunning } = await saveChanges(session, options)
  if (session.installation.isWritten) markFirstSetupUnfinished(session.installation)
  if (!isApplied) return exit
  if (!isRunning) {
    markFirstSetupFinished(session.installation)
    session.suggestedCommands.set('setup act', 'asks the last questions, once the watchdog runs')
    await printEnding(session, options, isRunning)
    return exit
  }
  if (session.options.grantLater === true) {
    printSuggestedCommands(session)
    session.dialogue.print('end', 'Saved. A few more questions follow once the token has its privileges.')
    return exit
  }
  const lastExit = await askLastQuestions(reopenSession(session), options.runUninterrupted)
  return exit === 'ok' ? lastExit : exit
}

/** Reports whether the first setup was left between its first save and its last question. */
export function isInterrupted(session: SetupSession): boolean {
  return session.configuration().mode !== 'act' && isFirstSetupUnfinished(session.installation)
}

/** Does what an interrupted first setup may have left out: the grant of privileges, the start and the last questions. */
export function resumeFirstSetup(
  session: SetupSession,
  runUninterrupted: SaveOptions['runUninterrupted'],
): Promise<ExitStatus> {
  session.dialogue.print(
    'plain',
    'The first setup was interrupted, and goes on with its last questions. After those, setup lets you change any setting.',
  )
  checkAllPrivileges(session)
  const previousConfiguration = session.configuration()
  const display = { showPageUrl: true, showStatus: false }
  return finishFirstSetup(session, { previousConfiguration, confirmByDefault: true, ...display, runUninterrupted })
}

/** A session saves once, so a further change needs one that begins with the saved file. */
function reopenSession({ cli, options, dialogue, installation, environment, suggestedCommands }: SetupSession) {
  const found = findInstallation(installation.file, cli.env)
  if (!found.ok) throw new SetupAbortedError('noPermission', found.sentence)
  const session = new SetupSession(cli, options, dialogue, found.installation, environment)
  for (const [args, purpose] of suggestedCommands) session.suggestedCommands.set(args, purpose)
  return session
}

/**
 * Asks about the applications, and offers to end the dry-run unless outlets or a power failure plan should be checked
 * first. The installation is whole before this begins, so the owner may leave at any question.
 */
export async function askLastQuestions(
  session: SetupSession,
  runUninterrupted: SaveOptions['runUninterrupted'],
): Promise<ExitStatus> {
  const previousConfiguration = session.configuration()
  const { powerDevices, ups, mode } = previousConfiguration
  await requireRunningWatchdog(session)
  try {
    await askAboutApplications(session)
    if (powerDevices.length > 0 || ups !== undefined) {
      markFirstSetupFinished(session.installation)
      printOutcome(session, mode)
      await showInitialStatus(session, ups !== undefined)
      return 'ok'
    }
    session.dialogue.print('heading', 'Let it act')
    await waitForFirstRound(session)
    const question = await turnOffDryRun(session)
    const saved = await saveChanges(session, { ...question, previousConfiguration, runUninterrupted })
    if (saved.isApplied) printOutcome(session, 'act')
    return saved.exit
  } catch (error) {
    const hasOwnerLeft = error instanceof SetupAbortedError && (error.exit === 'no' || error.exit === 'interrupted')
    if (!hasOwnerLeft) throw error
    if (error.exit === 'no') markFirstSetupFinished(session.installation)
    await warnOfUnanswered(session)
    printOutcome(session, mode)
    return error.exit === 'no' ? 'ok' : error.exit
  }
}

function printOutcome(session: SetupSession, mode: 'act' | 'dry-run'): void {
  const { dialogue } = session
  printSuggestedCommands(session)
  if (mode === 'act') dialogue.print('good', 'The watchdog is running, and makes the repairs that you have allowed.')
  else {
    const command = session.command('setup act')
    dialogue.print('warning', `The watchdog is running, but only reports. To let it repair, run: ${command}`)
  }
  dialogue.print('end', `Done. ${describePage(session, true)}`)
}
