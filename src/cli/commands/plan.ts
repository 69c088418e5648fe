import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { Exit } from '../exit-codes.ts'

export function planCommand(cli: Cli): Command {
  return new Command('plan')
    .description('show what the watchdog would do given an exported state, without probing or switching anything')
    .argument('<file>', 'a file written by `state export`; - for standard input')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog state export night.json && proxmox-watchdog plan night.json\n  proxmox-watchdog state export | proxmox-watchdog plan -',
    )
    .action(async (file: string, options: { readonly json?: boolean }) => cli.end(await showPlan(cli, file, options)))
}

async function showPlan(cli: Cli, file: string, { json }: { readonly json?: boolean }): Promise<Exit> {
  const { parseSituation } = await import('../../api/situation.ts')
  const { previewNextDecision } = await import('../../core/plan/plan.ts')
  const read = await readJson(file)
  if ('sentence' in read) return fail(cli, { exit: 'no', sentence: read.sentence })
  const parsed = parseSituation(read.value)
  if (!parsed.ok) {
    const sentence = `${file} is not a state export from this version of the watchdog:\n  ${parsed.sentences.join('\n  ')}`
    return fail(cli, { exit: 'no', sentence })
  }
  const result = previewNextDecision(parsed.situation)
  if (json === true) {
    const { withBothNames } = await import('../../api/former-names.ts')
    // The events have both names in either list, as they do in the event stream.
    const tells = result.tells.map((event) => withBothNames('stream', event))
    cli.terminal.out(JSON.stringify(withBothNames('plan --json', { ...result, tells }), null, 2))
    return 'ok'
  }
  const { renderPlan } = await import('../render/plan.ts')
  const { canvasOf } = await import('../text/canvas.ts')
  cli.terminal.out(renderPlan(result, canvasOf(cli.terminal)))
  return 'ok'
}

async function readJson(file: string): Promise<{ readonly value: unknown } | { readonly sentence: string }> {
  const { readFileSync } = await import('node:fs')
  const { decodeText } = await import('../../config/saved-text.ts')
  let text: string
  try {
    text = decodeText(readFileSync(file === '-' ? 0 : file))
  } catch (error) {
    return { sentence: `Could not read ${file} (${(error as NodeJS.ErrnoException).code ?? 'unknown'}).` }
  }
  try {
    return { value: JSON.parse(text) }
  } catch (error) {
    return { sentence: `${file} is not valid JSON: ${error instanceof Error ? error.message : String(error)}` }
  }
}
