import type { RiskResponse } from '../../api/risks.ts'
import { formatRisk, listOpenRisks } from '../../api/text/risks.ts'
import type { Configuration } from '../../config/configuration.ts'
import { formatList } from '../../core/format.ts'
import { RISK_CATALOG } from '../../core/risk-catalog/catalog.ts'
import type { SaveOptions } from './finish.ts'
import { createSessionClient, requireRunningWatchdog } from './running-watchdog.ts'
import type { SetupSession } from './session.ts'

/** Only gaps are a reason to stay in dry-run mode. The other risks are limits of the installation, or offers. */
function isGap({ code, severity, isLimit }: RiskResponse): boolean {
  return !isLimit && severity !== 'info' && !(code in RISK_CATALOG.guests) && code !== 'one-channel'
}

/**
 * Prints the record of dry-run mode, and the unfinished setup tasks, such as unverified outlets. Then it turns off
 * dry-run mode in the draft configuration.
 * Returns the question with which the user confirms that change before it is saved.
 */
export async function turnOffDryRun(
  session: SetupSession,
): Promise<Pick<SaveOptions, 'question' | 'confirmByDefault' | 'explainedText'>> {
  const { dialogue, draft } = session
  const status = await requireRunningWatchdog(session)
  const reply = await createSessionClient(session).call('dryRunRecord')
  const record = reply.ok ? reply.value.record : undefined
  if (!reply.ok) dialogue.print('warning', `The record of dry-run mode could not be read. ${reply.sentence}`)
  if (record !== undefined)
    dialogue.print('plain', [record.summary, ...record.decisions.map((line) => `  ${line}`)].join('\n'))
  const risks = listOpenRisks(status).filter(({ code }) => code !== 'dry-run')
  const gaps = risks.filter(isGap)
  const adaptCommand = (command: string) => {
    const [, args] = /^(?:sudo )?proxmox-watchdog (.*)/.exec(command) ?? []
    return args === undefined ? command : session.command(args)
  }
  const gapLines = gaps.map((risk) => formatRisk(risk) + (risk.command ? `\n    ${adaptCommand(risk.command)}` : ''))
  if (gaps.length > 0) dialogue.print('warning', ['The following still need attention:', ...gapLines].join('\n'))
  else dialogue.print('good', 'Nothing is left to set up before act mode.')
  if (risks.length > gaps.length)
    dialogue.print(
      'plain',
      `What else is not protected yet is no reason to stay in dry-run. To see it, run: ${session.command('status --all')}`,
    )
  if (session.configuration().mode === 'act') dialogue.print('plain', 'The watchdog is already in act mode.')
  else dialogue.print('plain', describeActMode(session.configuration()))
  const isOnlyChange = draft.text() === session.installation.original
  draft.set(['mode'], 'act')
  const explainedText = isOnlyChange && dialogue.isAttended ? draft.text() : undefined
  // A missing heartbeat deserves its warning, but makes no repair less safe.
  const isReady = gaps.every(({ code }) => code === 'nobody-outside')
  return {
    question: `Allow the watchdog to take action${isReady ? '' : ' anyway'}?`,
    confirmByDefault: isReady,
    explainedText,
  }
}

/** Names what the owner is about to allow on this site. */
function describeActMode({ hosts, recovery, ups, proxmox, updates }: Configuration): string {
  const actions = [
    hosts.some(({ levels, runsHere }) => levels.length > 0 && !runsHere) && 'power-cycles dead hosts',
    (ups?.policy.stages.length ?? 0) > 0 && 'shuts hosts down in a power failure',
    recovery.wakeAfterBlackout === true && hosts.length > 1 && 'wakes hosts after a blackout',
    proxmox.some(({ restart }) => restart) && 'restarts guests after a failure',
    proxmox.some(({ recover }) => recover) && 'resets hung VMs',
    recovery.startFailedServices === true && 'starts failed Proxmox services',
    updates?.automatic === true && 'installs updates',
  ].filter((action) => action !== false)
  return `In act mode, the watchdog ${formatList(actions) || 'carries out the actions that it has only reported so far'}.`
}
