import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { SOCKET_NAME } from '../../api/socket-name.ts'
import { parseStateSnapshot } from '../../api/state-snapshot.ts'
import { SYSTEMD_UNIT, systemctl } from '../../app/setup/installation.ts'
import type { Result } from '../../core/result.ts'
import type { State } from '../../core/state/types.ts'
import { Client } from '../client.ts'
import { renderStatus } from '../render/status.ts'
import { createCanvas } from '../text/canvas.ts'
import { SetupAbortedError } from './dialogue.ts'
import type { SetupSession } from './session.ts'

/** The maximum time to wait for the first probe results before printing the status at the end of setup. */
const FIRST_ROUND_TIMEOUT_MS = 10_000
export const POLL_INTERVAL_MS = 500

export function createSessionClient(session: SetupSession): Client {
  return new Client(join(session.configuration().stateDirectory, SOCKET_NAME))
}

/** Returns the watchdog's status, and aborts `setup` if none is running. */
export async function requireRunningWatchdog(session: SetupSession) {
  const status = await createSessionClient(session).call('status')
  if (!status.ok) throw new SetupAbortedError(status.exit, `This step requires a running watchdog. ${status.sentence}`)
  return status.value
}

/** Returns the state of the running watchdog, or undefined if none is running. */
export async function fetchRunningState(session: SetupSession): Promise<State | undefined> {
  const reply = await createSessionClient(session).call('export')
  const parsed = reply.ok ? parseStateSnapshot(reply.value) : undefined
  return parsed?.ok === true ? parsed.snapshot.state : undefined
}

/**
 * Reloads or restarts the watchdog to apply the saved configuration. `isRunning` is false if the user must start the
 * watchdog manually.
 */
export async function applyConfiguration(
  session: SetupSession,
): Promise<Result<{ isRunning: boolean; usesOldConfiguration?: boolean }>> {
  const { dialogue, installation } = session
  const { kind } = installation
  const reloadReply = await createSessionClient(session).call('reload', { timeoutMs: 120_000 })
  if (reloadReply.ok && !reloadReply.value.ok) return { ok: false, sentence: reloadReply.value.sentence }
  if (reloadReply.ok && (reloadReply.value.needsRestart ?? []).length === 0) {
    dialogue.print('good', 'The running watchdog has loaded the changes.')
    return { ok: true, isRunning: true }
  }
  const started = await session.environment.startWatchdog?.()
  if (started !== undefined) {
    if (!started.ok) return { ok: false, sentence: started.sentence }
    dialogue.print('good', started.sentence)
    return { ok: true, isRunning: true }
  }
  if (kind !== 'service') {
    const startCommand =
      kind === 'container' ? `docker compose ${reloadReply.ok ? 'restart' : 'up --detach'}` : session.command('run')
    const instruction = reloadReply.ok
      ? 'Some changes require a restart. Restart the watchdog with'
      : 'Start the watchdog with'
    dialogue.print('warning', `${instruction}: ${startCommand}`)
    return { ok: true, isRunning: reloadReply.ok, usesOldConfiguration: reloadReply.ok }
  }
  const isEnabled = reloadReply.ok || (await systemctl('enable'))
  if (!isEnabled || !(await systemctl('restart'))) {
    return { ok: false, sentence: `The service did not start. Run \`journalctl -u ${SYSTEMD_UNIT}\` for details.` }
  }
  dialogue.print('good', `The service is running in ${session.configuration().mode} mode.`)
  return { ok: true, isRunning: true }
}

/** Reloads or restarts the watchdog after the configuration was rolled back. */
export async function reloadAfterRollback(session: SetupSession, wasRunning: boolean): Promise<void> {
  const isRunning = (await createSessionClient(session).call('reload')).ok
  if (wasRunning && !isRunning && session.installation.kind === 'service') await systemctl('restart')
}

/** Returns the status once each host has been probed, or after a few seconds. */
export async function waitForFirstRound(session: SetupSession) {
  const client = createSessionClient(session)
  let reply = await client.call('status')
  for (let waitedMs = 0; waitedMs < FIRST_ROUND_TIMEOUT_MS; waitedMs += POLL_INTERVAL_MS) {
    if (!reply.ok || reply.value.hosts.every(({ verdict }) => verdict !== 'unknown')) break
    await setTimeout(POLL_INTERVAL_MS)
    reply = await client.call('status')
  }
  return reply
}

/** Prints the watchdog's status, preceded by a summary of the power failure plan if `withUpsPlan` is true. */
export async function showInitialStatus(session: SetupSession, withUpsPlan: boolean): Promise<void> {
  const { cli } = session
  const reply = await waitForFirstRound(session)
  if (withUpsPlan) await showInitialPlan(session)
  cli.terminal.out(`\n${reply.ok ? renderStatus(reply.value, createCanvas(cli.terminal)) : reply.sentence}`)
}

/** Prints the plan once the clusters have been read. Without them, its order and its risks would be wrong. */
export async function showInitialPlan(session: SetupSession, timeoutMs = 30_000): Promise<void> {
  const { cli } = session
  const { stateDirectory, proxmox } = session.configuration()
  cli.terminal.out('')
  for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += POLL_INTERVAL_MS) {
    const state = await fetchRunningState(session)
    if (state === undefined || Object.keys(state.powerSites).length >= proxmox.length) {
      const { showPowerFailurePlan } = await import('../ups/plan.ts')
      await showPowerFailurePlan({ ...cli, globalOptions: () => ({ stateDirectory }) }, undefined, { summary: true })
      return
    }
    await setTimeout(POLL_INTERVAL_MS)
  }
  cli.terminal.out(`Proxmox has not been read yet. Run \`${session.command('ups plan')}\` in a minute to see the plan.`)
}
