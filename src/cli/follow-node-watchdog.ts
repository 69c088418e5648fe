import { formatClockTime } from '../api/text/format.ts'
import { type Cli, fail } from './cli.ts'
import type { Client } from './client.ts'
import type { ExitStatus } from './exit-codes.ts'
import { interruptSignal, pause } from './interruption.ts'
import { sanitizeLine } from './text/paint.ts'
import { isUnreadable, toUnfollowedFailure } from './unreadable-reply.ts'

export type NodeWatchdogTarget = {
  readonly node: string
  readonly cluster?: string
  readonly goal: 'armed' | 'disarmed'
}

const POLL_INTERVAL_MS = 500

/**
 * Prints the progress of arming or disarming a node's watchdog device until the operation ends. The daemon continues
 * the operation even if this command is interrupted.
 */
export async function followNodeWatchdog(cli: Cli, client: Client, target: NodeWatchdogTarget): Promise<ExitStatus> {
  const { node, cluster, goal } = target
  const signal = interruptSignal()
  let lastId = 0
  let isUnreachable = false
  while (!signal.aborted) {
    const reply = await client.call('nodeWatchdogWork', { node, query: { cluster } })
    if (isUnreadable(reply)) return fail(cli, toUnfollowedFailure(reply))
    if (reply.ok) {
      isUnreachable = false
      const { steps, request, working } = reply.value
      // Step IDs start over when the daemon restarts, so a lower ID means that all of the steps are new.
      if ((steps.at(-1)?.id ?? 0) < lastId) lastId = 0
      for (const { id, at, sentence } of steps.filter((step) => step.id > lastId)) {
        lastId = id
        cli.terminal.out(`${formatClockTime(at.at)}  ${sanitizeLine(sentence)}`)
      }
      if (!working) return checkFinalWatchdogState(cli, goal, request?.goal)
    } else if (!isUnreachable) {
      isUnreachable = true
      cli.terminal.err('The watchdog is not responding. Waiting for it to come back and continue the operation.')
    }
    await pause(POLL_INTERVAL_MS, signal)
  }
  const sentence = `The watchdog will continue the operation in the background. To see its progress, run \`proxmox-watchdog node-watchdog status ${node}\`.`
  return fail(cli, { exit: 'interrupted', sentence })
}

/**
 * Returns 'ok' if the node's watchdog device is in the requested state. Otherwise it prints an error saying that arming
 * or disarming was rolled back. An undefined `recordedGoal` is treated as 'armed'.
 */
function checkFinalWatchdogState(
  cli: Cli,
  goal: NodeWatchdogTarget['goal'],
  recordedGoal: 'armed' | 'disarmed' | undefined,
): ExitStatus {
  const finalState = recordedGoal ?? 'armed'
  if (finalState === goal) return 'ok'
  return fail(cli, {
    exit: 'failed',
    sentence: `The operation was rolled back: the node’s watchdog is ${finalState} again.`,
  })
}
