import { SetupAbortedError } from './dialogue.ts'
import { createSessionClient } from './running-watchdog.ts'
import type { SetupSession } from './session.ts'

/**
 * Prints the unfinished setup tasks that the running watchdog reports, such as unverified outlets. Then it turns off
 * dry-run mode in the draft configuration. The user confirms the change later, before it is saved.
 */
export async function turnOffDryRun(session: SetupSession): Promise<{ readonly isReadyForActMode: boolean }> {
  const { dialogue, draft } = session
  const status = await createSessionClient(session).call('status')
  if (!status.ok) {
    throw new SetupAbortedError(status.exit, `This step requires a running watchdog. ${status.sentence}`)
  }
  const gaps = (status.value.unprotected ?? []).filter(({ code }) => code !== 'dry-run')
  const adaptCommand = (command: string) => {
    const [, args] = /^(?:sudo )?proxmox-watchdog (.*)/.exec(command) ?? []
    return args === undefined ? command : session.command(args)
  }
  const lines = gaps.map(({ sentence, command }) => `${sentence}\n    ${adaptCommand(command)}`)
  if (gaps.length > 0) dialogue.print('warning', ['The following still need attention:', ...lines].join('\n'))
  else dialogue.print('good', 'All outlets are verified, and notifications are set up.')
  if (session.configuration().mode === 'act') dialogue.print('plain', 'The watchdog is already in act mode.')
  else
    dialogue.print(
      'plain',
      'In act mode, the watchdog power-cycles dead hosts and shuts hosts down in a power failure.',
    )
  draft.set(['mode'], 'act')
  return { isReadyForActMode: gaps.length === 0 }
}
