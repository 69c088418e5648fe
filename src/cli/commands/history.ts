import { Argument, Command, Option } from 'commander'
import { HISTORY_METRICS } from '../../core/history/metrics.ts'
import { parseTimeWindow } from '../../core/history/window.ts'
import { wrap } from '../../core/layout.ts'
import { localCalendar } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = {
  readonly at?: string
  readonly from?: string
  readonly to?: string
  readonly max?: boolean
  readonly cluster?: string
  readonly ascii?: boolean
  readonly json?: boolean
}

const EXAMPLES = `
Times are in the local time zone: 15:00 (the most recent one), "yesterday 15:00", "2 days ago",
"monday 03:00", 2h (ago), 2025-03-01, 2025-03-01T12:00, 2025-03-01T12:00Z. If --at specifies only a day, the whole day is shown.

Examples:
  proxmox-watchdog history cpu
  proxmox-watchdog history cpu pve2 --at "yesterday 15:00"
  proxmox-watchdog history net 104 --from "monday 03:00" --to "monday 09:00"`

/** The request timeout. It must exceed the watchdog's own timeout for fetching the data from Proxmox. */
const TIMEOUT_MS = 40_000

export function historyCommand(cli: Cli): Command {
  return new Command('history')
    .description('chart a metric from Proxmox’s historical data')
    .addArgument(new Argument('[metric]', 'the metric to chart; omit it to list the metrics').choices(HISTORY_METRICS))
    .argument('[target]', 'a node, a guest by VMID or name, or storage/NODE/NAME; by default the whole cluster')
    .option('--at <time>', 'chart the period around this time')
    .option('--from <time>', 'the start of the time range')
    .option('--to <time>', 'the end of the time range')
    .option('--max', 'chart the maximum of each interval instead of the average')
    .option('--cluster <name>', 'the cluster to use, if there are several')
    .option('--json', 'print JSON')
    .addOption(new Option('--ascii', 'draw the chart with ASCII characters only'))
    .addHelpText('after', EXAMPLES)
    .action(async (metric: string | undefined, target: string | undefined, options: Options) =>
      cli.setExitStatus(
        metric === undefined ? listMetrics(cli, options) : await showMetricHistory(cli, metric, target, options),
      ),
    )
}

const METRIC_DESCRIPTIONS: Readonly<Record<(typeof HISTORY_METRICS)[number], string>> = {
  cpu: 'CPU usage',
  mem: 'memory in use',
  disk: 'disk usage of nodes and storages; disk reads and writes of guests',
  net: 'network traffic, in and out',
  load: 'load average; nodes only',
}

function listMetrics({ terminal }: Cli, { json }: Options): ExitStatus {
  const rows = Object.entries(METRIC_DESCRIPTIONS)
  if (json === true) terminal.out(JSON.stringify(Object.fromEntries(rows), null, 2))
  else {
    const width = Math.max(...rows.map(([name]) => name.length)) + 2
    const lines = rows.map(([name, description]) =>
      wrap(name.padEnd(width) + description, terminal.columns(), ' '.repeat(width)),
    )
    terminal.out(lines.join('\n'))
  }
  terminal.err('To chart a metric, run a command such as `proxmox-watchdog history cpu pve2 --at "yesterday 15:00"`.')
  return 'ok'
}

async function showMetricHistory(
  cli: Cli,
  metric: string,
  target: string | undefined,
  options: Options,
): Promise<ExitStatus> {
  const parsedWindow = parseTimeWindow(options, Date.now(), localCalendar)
  if (!parsedWindow.ok) return fail(cli, { exit: 'usage', sentence: parsedWindow.sentence })
  const { fromMs, toMs, atMs } = parsedWindow.window
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { canonicalName } = await import('../names.ts')
  const cluster = await canonicalName(found.client, 'cluster', options.cluster)
  const query = {
    ...{ metric, target, cluster, cf: options.max === true ? 'MAX' : 'AVERAGE' },
    from: new Date(fromMs).toISOString(),
    to: new Date(toMs).toISOString(),
  }
  const reply = await found.client.call('history', { query, timeoutMs: TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  const { terminal } = cli
  if (options.json === true) {
    terminal.out(JSON.stringify(reply.value, null, 2))
    return 'ok'
  }
  const { renderHistory } = await import('../render/history.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const isAscii = options.ascii === true || !(await import('../text/canvas.ts')).supportsBlockCharacters(cli.env)
  terminal.out(renderHistory(reply.value, { ...createCanvas(terminal), isAscii, atMs }))
  return 'ok'
}
