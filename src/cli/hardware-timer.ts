import type { HardwareTimerResponse } from '../api/updates.ts'
import { formatDurationText } from '../core/format.ts'
import { wrap } from '../core/layout.ts'
import { TIMER_RISK, TIMER_STATE_TEXTS } from '../core/updates/proof/timer.ts'
import { type Cli, fail } from './cli.ts'
import { resolveClient } from './client.ts'
import { confirm } from './confirm.ts'
import type { ExitStatus } from './exit-codes.ts'
import { canonicalName } from './names.ts'
import { requesterName } from './orders.ts'
import { runOutletVerification } from './outlets/verify.ts'
import { createCanvas } from './text/canvas.ts'
import { sanitizeLine } from './text/paint.ts'

export type HardwareTimerOptions = { readonly [Flag in 'enable' | 'disable' | 'yes' | 'json']?: boolean }

const TIMEOUT_MS = 300_000

/** Implements `node-watchdog hardware`. */
export async function runHardwareTimer(cli: Cli, name: string, options: HardwareTimerOptions): Promise<ExitStatus> {
  const { enable, disable, yes, json } = options
  if (enable && disable) return fail(cli, { exit: 'usage', sentence: 'Specify either --enable or --disable.' })
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const body = { host: await canonicalName(found.client, 'host', name), by: requesterName(cli.env) }
  const call = (change?: 'enable' | 'disable') =>
    found.client.call('hardwareTimer', { body: { ...body, change }, timeoutMs: TIMEOUT_MS })
  let reply = await call(disable ? 'disable' : undefined)
  if (enable && reply.ok) {
    const { objection, needsTest, proof, name: timer } = reply.value
    if (objection !== undefined) return fail(cli, { exit: 'no', sentence: objection })
    if (needsTest && proof === undefined) {
      cli.terminal.out(`${body.host} can take HA services, so its timer is enabled only together with a test.\n`)
      return runOutletVerification(cli, body.host, { timer: true, drain: true, yes })
    }
    const warning = sanitizeLine(`${body.host} will use ${timer} from its next boot. After that, ${TIMER_RISK}.`)
    const confirmation = await confirm(cli, warning, yes === true)
    if (!confirmation.ok) return fail(cli, confirmation)
    reply = await call('enable')
  }
  if (!reply.ok) return fail(cli, reply)
  const { columns } = createCanvas(cli.terminal)
  const lines = describeTimer(body.host, reply.value).map((line) => wrap(sanitizeLine(line), columns, '  '))
  cli.terminal.out(json ? JSON.stringify(reply.value, null, 2) : lines.join('\n'))
  return 'ok'
}

function describeTimer(host: string, { name, state, problem, proof, objection, selfReset }: HardwareTimerResponse) {
  if (objection !== undefined) return [objection]
  const summary = `${host} has a hardware timer: ${name}. ${TIMER_STATE_TEXTS[state]}`
  if (selfReset !== undefined && proof !== undefined)
    return [summary, `${host} ${selfReset}. In the test, the timer fired after ${formatDurationText(proof.resetMs)}.`]
  if (state === 'pending' || state === 'active')
    return [summary, `To prove that it works, run \`proxmox-watchdog node-watchdog test ${host}\``]
  if (state === 'fallback') return [summary, `Reason: ${problem}`]
  return [
    summary,
    ...(problem === undefined ? [] : [`Reason: ${problem}`]),
    '',
    'Enabling it would change this:',
    '- From the next boot, watchdog-mux feeds this timer instead of softdog, which cannot reset a frozen kernel.',
    '- A kernel panic reboots the node after 30 s, unless kernel.panic is already set.',
    `- The risk: ${TIMER_RISK}.`,
    '',
    `To enable it, run \`proxmox-watchdog node-watchdog hardware ${host} --enable\``,
  ]
}
