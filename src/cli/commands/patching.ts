import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = { readonly json?: boolean }

export function patchingCommand(cli: Cli): Command {
  const command = new Command('patching').description('show the Ansible runs that patch the guests')
  command
    .command('status', { isDefault: true })
    .description('show the current or last run, guest by guest')
    .option('--json', 'print JSON')
    .action(async (options: Options) => cli.setExitStatus(await showPatchRuns(cli, 'status', options)))
  command
    .command('history')
    .description('list recent runs')
    .option('--json', 'print JSON')
    .action(async (options: Options) => cli.setExitStatus(await showPatchRuns(cli, 'history', options)))
  command
    .command('failed')
    .description('mark an unfinished run as failed; patch-guests calls this if Ansible exits unexpectedly')
    .argument('<run>', 'the ID of the run')
    .argument('<reason>', 'a one-sentence reason to show in the summary')
    .action(async (run: string, reason: string) => cli.setExitStatus(await markRunFailed(cli, run, reason)))
  return command
}

async function showPatchRuns(cli: Cli, view: 'status' | 'history', { json }: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  const reply = found.ok ? await found.client.call('patching') : found
  if (!reply.ok) return fail(cli, reply)
  const runs = view === 'status' ? reply.value.runs.slice(0, 1) : reply.value.runs
  const { renderPatchRun, renderPatchRuns } = await import('../render/patching.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const canvas = createCanvas(cli.terminal)
  if (json === true) cli.terminal.out(JSON.stringify({ runs }, null, 2))
  else cli.terminal.out(view === 'status' ? renderPatchRun(runs[0], canvas) : renderPatchRuns(runs, canvas))
  return 'ok'
}

async function markRunFailed(cli: Cli, run: string, error: string): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli, false)
  const reply = found.ok ? await found.client.call('reportPatching', { body: { run, ended: true, error } }) : found
  if (!reply.ok) return fail(cli, reply)
  cli.terminal.out(reply.value.sentence)
  return 'ok'
}
