import { Command } from 'commander'
import type { Failure, Result } from '../../core/result.ts'
import { parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'
import type { HardwareTimerOptions } from '../hardware-timer.ts'
import type { OutletVerifyOptions } from '../outlets/verify.ts'

type StatusOptions = { readonly cluster?: string; readonly json?: boolean }
type DisarmOptions = {
  readonly cluster?: string
  readonly for?: string
  readonly forGood?: boolean
  readonly mode: string
  readonly reason?: string
  readonly acceptQuorumLoss?: boolean
  readonly yes?: boolean
}

const TIMEOUT_MS = 60_000

export function nodeWatchdogCommand(cli: Cli): Command {
  const command = new Command('node-watchdog').description(
    'inspect, disarm or arm the watchdog of a Proxmox node, or give it a hardware timer',
  )
  command
    .command('status')
    .description(
      'show which processes have the node’s watchdog open, which ones feed it, and what would trigger a reset',
    )
    .argument('<node>')
    .option('--cluster <name>', 'the cluster to use, if several have a node with this name')
    .option('--json', 'print JSON')
    .action(async (node: string, options: StatusOptions) =>
      cli.setExitStatus(await showWatchdogStatus(cli, node, options)),
    )
  command
    .command('disarm')
    .description('temporarily disarm HA in the node’s cluster, or permanently stop the node’s watchdog')
    .argument('<node>')
    .option('--for <duration>', 're-arm the watchdog after this time, such as 2h, even after a crash')
    .option('--for-good', 'also stop watchdog-mux on the node and prevent it from restarting; requires SSH')
    .option('--mode <mode>', 'what happens to HA services: freeze or ignore', 'freeze')
    .option('--reason <text>', 'the reason to record in the event history')
    .option('--accept-quorum-loss', 'proceed even if an accidental reset of the node would break quorum')
    .option('--cluster <name>', 'the cluster to use, if several have a node with this name')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', '\nExample:\n  proxmox-watchdog node-watchdog disarm pve1 --for 2h --reason "new switch"')
    .action(async (node: string, options: DisarmOptions) => cli.setExitStatus(await disarmWatchdog(cli, node, options)))
  command
    .command('arm')
    .description('re-arm the node’s watchdog and verify the result')
    .argument('<node>')
    .option('--cluster <name>', 'the cluster to use, if several have a node with this name')
    .action(async (node: string, options: { cluster?: string }) =>
      cli.setExitStatus(await armWatchdog(cli, node, options.cluster)),
    )
  command
    .command('hardware')
    .description('show, enable or disable the hardware timer that resets the node if its kernel hangs')
    .argument('<node>')
    .option('--enable', 'use the timer from the next boot; on a node that can take HA services, this runs the test')
    .option('--disable', 'restore the previous settings from the next boot')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print JSON')
    .action(async (node: string, options: HardwareTimerOptions) => {
      const { runHardwareTimer } = await import('../hardware-timer.ts')
      cli.setExitStatus(await runHardwareTimer(cli, node, options))
    })
  command
    .command('test')
    .description('enable the hardware timer, and prove that it resets the node; the node boots two or three times')
    .argument('<node>')
    .option('--plan', 'only show the plan')
    .option('--no-wait', 'return once the test has started')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (node: string, options: OutletVerifyOptions) => {
      const { runOutletVerification } = await import('../outlets/verify.ts')
      cli.setExitStatus(await runOutletVerification(cli, node, { ...options, timer: true, drain: true }))
    })
  return command
}

async function showWatchdogStatus(cli: Cli, nodeName: string, options: StatusOptions): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { canonicalName } = await import('../names.ts')
  const node = await canonicalName(found.client, 'node', nodeName)
  const cluster = await canonicalName(found.client, 'cluster', options.cluster)
  const reply = await found.client.call('nodeWatchdog', { node, query: { cluster }, timeoutMs: TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  if (options.json === true) {
    cli.terminal.out(JSON.stringify(reply.value, null, 2))
    return 'ok'
  }
  const { renderNodeWatchdog } = await import('../render/node-watchdog.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  cli.terminal.out(renderNodeWatchdog(reply.value, createCanvas(cli.terminal)))
  return 'ok'
}

async function disarmWatchdog(cli: Cli, node: string, options: DisarmOptions): Promise<ExitStatus> {
  const { forGood = false, mode, cluster, reason } = options
  if (forGood === (options.for !== undefined)) {
    return fail(cli, { exit: 'usage', sentence: 'Specify either a duration (--for 2h) or --for-good.' })
  }
  if (mode !== 'freeze' && mode !== 'ignore') {
    return fail(cli, { exit: 'usage', sentence: '--mode must be freeze or ignore.' })
  }
  const duration = options.for === undefined ? undefined : await parseDurationOption('--for', options.for)
  if (duration?.ok === false) return fail(cli, duration)
  const { confirm } = await import('../confirm.ts')
  const { formatDisarmWarning } = await import('../../api/text/actions.ts')
  const confirmation = await confirm(cli, formatDisarmWarning(node, forGood), options.yes === true)
  if (!confirmation.ok) return fail(cli, confirmation)
  return sendRequestAndShowProgress(cli, { node, cluster }, 'disarmed', async (client, by, target) => {
    const body = {
      by,
      mode,
      acceptsQuorumLoss: options.acceptQuorumLoss === true,
      cluster: target.cluster,
      reason,
      forMs: duration?.ms,
    }
    return client.call('disarmNodeWatchdog', { node: target.node, body, timeoutMs: TIMEOUT_MS })
  })
}

async function armWatchdog(cli: Cli, node: string, cluster: string | undefined): Promise<ExitStatus> {
  return sendRequestAndShowProgress(cli, { node, cluster }, 'armed', async (client, by, target) => {
    const body = { by, cluster: target.cluster }
    return client.call('armNodeWatchdog', { node: target.node, body, timeoutMs: TIMEOUT_MS })
  })
}

type NodeTarget = { readonly node: string; readonly cluster: string | undefined }

type RequestResult = { readonly ok: boolean; readonly code: string; readonly sentence: string }
type SendRequest = (
  client: Client,
  by: string,
  target: NodeTarget,
) => Promise<Result<{ value: RequestResult }, Failure<{ exit: ExitStatus }>>>

async function sendRequestAndShowProgress(
  cli: Cli,
  requestedTarget: NodeTarget,
  goal: 'armed' | 'disarmed',
  send: SendRequest,
): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const { requesterName } = await import('../orders.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { canonicalName } = await import('../names.ts')
  const target = {
    node: await canonicalName(found.client, 'node', requestedTarget.node),
    cluster: await canonicalName(found.client, 'cluster', requestedTarget.cluster),
  }
  const reply = await send(found.client, requesterName(cli.env), target)
  if (!reply.ok) return fail(cli, reply)
  const { ok, code, sentence } = reply.value
  if (!ok) return fail(cli, { exit: 'no', sentence: `Refused: ${sentence}` })
  cli.terminal.out(sentence)
  if (code.startsWith('nothing-')) return 'ok'
  const { followNodeWatchdog } = await import('../follow-node-watchdog.ts')
  return followNodeWatchdog(cli, found.client, { node: target.node, goal, cluster: target.cluster })
}
