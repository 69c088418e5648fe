import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

const TIMEOUT_MS = 60_000

export function reportCommand(cli: Cli): Command {
  return new Command('report')
    .description('print the weekly report: would you get through a failure tonight?')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nThis command sends nothing. To get the report every week, set report.weekly to true.')
    .action(async ({ json }: { json?: boolean }) => cli.setExitStatus(await printReport(cli, json === true)))
}

async function printReport(cli: Cli, asJson: boolean): Promise<ExitStatus> {
  const [{ resolveClient }, { renderReport }] = await Promise.all([
    import('../client.ts'),
    import('../render/report.ts'),
  ])
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('report', { timeoutMs: TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  cli.terminal.out(asJson ? JSON.stringify(reply.value, null, 2) : renderReport(reply.value))
  return 'ok'
}
