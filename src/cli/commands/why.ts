import { Command, InvalidArgumentError } from 'commander'
import type { RebootDiagnosisReport } from '../../api/reboots.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = {
  readonly boot: number
  readonly json?: boolean
  readonly journal?: string
  readonly current?: string
  readonly netconsole?: string
}

/** The timeout is long because the watchdog may have to analyze the reboot before it can respond. */
const TIMEOUT_MS = 30_000

const EPILOGUE = `
Exits with 0 if the cause is known, and with 1 if the logs do not show it or no reboot was recorded.

Examples:
  proxmox-watchdog why pve2
  proxmox-watchdog why home/pve2 --boot -2 --json
  journalctl -b -1 -o short-iso-precise > prev.txt; journalctl -b 0 -o short-iso-precise > cur.txt
  proxmox-watchdog why --journal prev.txt --current cur.txt --netconsole netconsole.log
  ssh root@pve2 journalctl -o short-iso-precise -S -2d | proxmox-watchdog why --journal -`

export function whyCommand(cli: Cli): Command {
  return new Command('why')
    .description('explain why a Proxmox node rebooted, show the supporting log lines, and list any missing evidence')
    .argument('[node]', 'the node name, CLUSTER/NODE, or its configured host name')
    .option(
      '--boot <number>',
      'the reboot to explain: -1 is the latest, -2 the one before; also works with --journal',
      parseBootOption,
      -1,
    )
    .option('--journal <file>', 'analyze a saved journal from before the reboot, offline; - for standard input')
    .option('--current <file>', 'with --journal: the journal of the next boot')
    .option('--netconsole <file>', 'with --journal: kernel messages received by netconsole')
    .option('--json', 'print JSON')
    .addHelpText('after', EPILOGUE)
    .action(async (node: string | undefined, options: Options) =>
      cli.setExitStatus(await explainReboot(cli, node, options)),
    )
}

function parseBootOption(text: string): number {
  const value = Number(text)
  if (/^-\d{1,2}$/.test(text) && value >= -50 && value <= -1) return value
  throw new InvalidArgumentError('Expected a number from -1 (the latest reboot) to -50.')
}

async function explainReboot(cli: Cli, node: string | undefined, options: Options): Promise<ExitStatus> {
  const { journal, current, netconsole } = options
  if (journal !== undefined) return explainRebootFromFiles(cli, node, { ...options, journal })
  if (current !== undefined || netconsole !== undefined) {
    return fail(cli, { exit: 'usage', sentence: '--current and --netconsole require --journal.' })
  }
  if (node !== undefined) return explainRebootFromDaemon(cli, node, options)
  return fail(cli, { exit: 'usage', sentence: 'Specify a node, or a file with --journal.' })
}

async function explainRebootFromDaemon(cli: Cli, nodeName: string, { boot, json }: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { canonicalName } = await import('../names.ts')
  const node = await canonicalName(found.client, 'node', nodeName)
  const fetchReboots = (query: { readonly boot?: number }) => {
    return found.client.call('reboots', { node, query, timeoutMs: TIMEOUT_MS })
  }
  const listReply = await fetchReboots({})
  // If the requested reboot is not in the list, fetch it by number. If it is unavailable, the watchdog's error message
  // gives the reason.
  const reply =
    listReply.ok && !listReply.value.reboots.some((entry) => entry.boot === boot)
      ? await fetchReboots({ boot })
      : listReply
  if (!reply.ok) return fail(cli, reply)
  const reboot = reply.value.reboots.find((entry) => entry.boot === boot)
  if (reboot === undefined) return fail(cli, { exit: 'no', sentence: `No such reboot was recorded for ${node}.` })
  if (json === true) {
    const { reboots: _, ...nodeDetails } = reply.value
    cli.terminal.out(JSON.stringify({ ...nodeDetails, ...reboot }, null, 2))
    return rebootCauseToExitStatus(reboot)
  }
  const { renderRebootExplanation } = await import('../render/reboot-explanation.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  cli.terminal.out(renderRebootExplanation(reply.value, boot, createCanvas(cli.terminal)))
  return rebootCauseToExitStatus(reboot)
}

async function explainRebootFromFiles(
  cli: Cli,
  node: string | undefined,
  options: Options & { readonly journal: string },
): Promise<ExitStatus> {
  const { analyzeRebootFiles } = await import('../journal/analyze-reboot.ts')
  const analysis = await analyzeRebootFiles(options, node)
  if (!analysis.ok) return fail(cli, { exit: 'no', sentence: analysis.sentence })
  const { verdict } = analysis
  const report = { ...verdict, lines: [...verdict.lines], missing: [...verdict.missing], couldBe: [...verdict.couldBe] }
  if (options.json === true) cli.terminal.out(JSON.stringify({ node: analysis.node, ...report }, null, 2))
  else {
    const { renderRebootVerdict } = await import('../render/reboot-explanation.ts')
    const { createCanvas } = await import('../text/canvas.ts')
    cli.terminal.out(renderRebootVerdict(analysis.node, report, createCanvas(cli.terminal)))
  }
  return rebootCauseToExitStatus(report)
}

function rebootCauseToExitStatus({ cause }: RebootDiagnosisReport): ExitStatus {
  return cause === 'abrupt-undetermined' || cause === 'cannot-tell' ? 'no' : 'ok'
}
