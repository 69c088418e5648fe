import { Command } from 'commander'
import { isRecord } from '../../core/json.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

export function planCommand(cli: Cli): Command {
  return new Command('plan')
    .description(
      'replay a support file, or show the next step for a state export; does not probe hosts or switch outlets',
    )
    .argument('<file>', 'a file written by `support` or `state export`; - for standard input')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog plan support.json\n  proxmox-watchdog state export state.json && proxmox-watchdog plan state.json\n  proxmox-watchdog state export | proxmox-watchdog plan -',
    )
    .action(async (file: string, options: { readonly json?: boolean }) =>
      cli.setExitStatus(await showPlan(cli, file, options)),
    )
}

async function showPlan(cli: Cli, file: string, { json }: { readonly json?: boolean }): Promise<ExitStatus> {
  const { parseStateSnapshot } = await import('../../api/state-snapshot.ts')
  const { previewNextDecision } = await import('../../core/plan/plan.ts')
  const input = await readJson(file)
  if ('sentence' in input) return fail(cli, { exit: 'no', sentence: input.sentence })
  const { SUPPORT_FORMAT_NAME } = await import('../../core/support/recorded-decision.ts')
  if (isRecord(input.value) && input.value.format === SUPPORT_FORMAT_NAME) return showReplay(cli, input.value, json)
  const parsed = parseStateSnapshot(input.value)
  if (!parsed.ok) {
    const sentence = `${file} is neither a file that \`support\` wrote nor a state export from this version of the watchdog:\n  ${parsed.messages.join('\n  ')}`
    return fail(cli, { exit: 'no', sentence })
  }
  const result = previewNextDecision(parsed.snapshot)
  if (json === true) {
    cli.terminal.out(JSON.stringify(result, null, 2))
    return 'ok'
  }
  const { renderPlan } = await import('../render/plan.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  cli.terminal.out(renderPlan(result, createCanvas(cli.terminal)))
  return 'ok'
}

async function showReplay(cli: Cli, value: unknown, json = false): Promise<ExitStatus> {
  const { parseSupportFile } = await import('../../api/support-file.ts')
  const { replayDecision } = await import('../../core/support/replay.ts')
  const { renderReplay } = await import('../render/replay.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const parsed = parseSupportFile(value)
  if (!parsed.ok) return fail(cli, { exit: 'no', sentence: parsed.sentence })
  const { file } = parsed
  const decisions = file.decisions.map(replayDecision)
  if (json) cli.terminal.out(JSON.stringify({ recordedBy: file.watchdogVersion, decisions }, null, 2))
  else cli.terminal.out(renderReplay(file, decisions, createCanvas(cli.terminal)))
  return 'ok'
}

async function readJson(file: string): Promise<{ readonly value: unknown } | { readonly sentence: string }> {
  const { describeInputError, readInput } = await import('../read-input.ts')
  const { decodeTextStrictly } = await import('../../config/text-encoding.ts')
  let text: string
  try {
    const decoded = decodeTextStrictly(await readInput(file))
    if (!decoded.ok) return { sentence: `Could not read ${file}: ${decoded.sentence}.` }
    text = decoded.text
  } catch (error) {
    return { sentence: `Could not read ${file} (${describeInputError(error)}).` }
  }
  try {
    return { value: JSON.parse(text) }
  } catch (error) {
    return { sentence: `${file} is not valid JSON: ${error instanceof Error ? error.message : String(error)}` }
  }
}
