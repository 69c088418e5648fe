import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = { readonly json?: boolean }

/** The timeout is long because the watchdog first refreshes the HA rules and the guest configurations. */
const TIMEOUT_MS = 60_000

const EPILOGUE = `
This command changes nothing. It cannot predict whether a host will boot when power returns; to test that, use \`outlets verify\`.

Examples:
  proxmox-watchdog what-if
  proxmox-watchdog what-if pve2`

export function whatIfCommand(cli: Cli): Command {
  return new Command('what-if')
    .description('predict what would happen to the cluster and its guests if a host failed now')
    .argument('[host]', 'the host to simulate (default: a summary of every host, worst first)')
    .option('--json', 'print JSON')
    .addHelpText('after', EPILOGUE)
    .action(async (host: string | undefined, options: Options) =>
      cli.setExitStatus(await showPrediction(cli, host, options)),
    )
}

async function showPrediction(cli: Cli, hostName: string | undefined, { json }: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { canonicalName } = await import('../names.ts')
  const host = await canonicalName(found.client, 'host', hostName)
  const options = { host, query: { fresh: 'true' }, timeoutMs: TIMEOUT_MS }
  const reply = await found.client.call(host === undefined ? 'whatIfAll' : 'whatIf', options)
  if (!reply.ok) return fail(cli, reply)
  const { value } = reply
  const { renderWhatIf, renderWhatIfList } = await import('../render/what-if.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const canvas = createCanvas(cli.terminal)
  if (json === true) cli.terminal.out(JSON.stringify(value, null, 2))
  else cli.terminal.out('hosts' in value ? renderWhatIfList(value.hosts, canvas) : renderWhatIf(value, canvas))
  return 'ok'
}
