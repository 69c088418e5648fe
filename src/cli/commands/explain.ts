import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = { readonly all?: boolean; readonly json?: boolean }

export function explainCommand(cli: Cli): Command {
  return new Command('explain')
    .description('explain the state of a host, what happens next, and what is blocking a power cycle')
    .argument('<host>')
    .option('--all', 'list every guard, including those that are not blocking')
    .option('--json', 'print JSON')
    .action(async (host: string, options: Options) => cli.setExitStatus(await explainHost(cli, host, options)))
}

async function explainHost(cli: Cli, host: string, options: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { canonicalName } = await import('../names.ts')
  const reply = await found.client.call('host', { host: await canonicalName(found.client, 'host', host) })
  if (!reply.ok) return fail(cli, reply)
  const { terminal } = cli
  if (options.json === true) {
    terminal.out(JSON.stringify(reply.value, null, 2))
    return 'ok'
  }
  const { renderExplanation } = await import('../render/explain.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  terminal.out(renderExplanation(reply.value, createCanvas(terminal), options.all))
  return 'ok'
}
