import { resolve } from 'node:path'
import {
  ManagedNode,
  type NodeFailure,
  type NodeStatus,
  type PackageCommand,
} from '../app/node-package/managed-node.ts'
import type { Configuration } from '../config/configuration.ts'
import { isNodeActing, listClusterHosts } from '../config/nodes.ts'
import { findName } from '../core/find-name.ts'
import { formatList } from '../core/format.ts'
import { wrap } from '../core/layout.ts'
import type { Failure, Result } from '../core/result.ts'
import { type Cli, fail } from './cli.ts'
import { loadCliConfiguration } from './configuration.ts'
import { confirm } from './confirm.ts'
import type { ExitStatus } from './exit-codes.ts'
import { type Canvas, createCanvas } from './text/canvas.ts'
import { type Style, sanitizeLine } from './text/paint.ts'

export type NodesOptions = {
  readonly all?: boolean
  readonly yes?: boolean
  readonly dryRun?: boolean
  readonly json?: boolean
}

type NodeSelection = Result<
  { configuration: Configuration; nodes: readonly ManagedNode[] },
  Failure<{ exit: ExitStatus }>
>

const MAX_CONCURRENT_CONNECTIONS = 8
const DIFF_STYLE: Readonly<Record<string, Style>> = { '+': 'green', '-': 'red', '~': 'yellow' }
const LEVEL_STYLE = { ok: 'green', off: 'dim', warning: 'yellow' } as const
const COMPLETION_LABELS = { install: 'installed', configure: 'configured', remove: 'removed' } as const

/** Plans the change on all nodes first, then applies it to one node at a time and stops at the first failure. */
export async function runNodePackageCommand(
  cli: Cli,
  subcommand: PackageCommand,
  names: readonly string[],
  options: NodesOptions,
): Promise<ExitStatus> {
  const selection = selectNodes(cli, names, options.all === true)
  if (!selection.ok) return fail(cli, selection)
  const { configuration } = selection
  if (subcommand !== 'remove' && configuration.nodes === undefined) {
    const sentence =
      'The node package is not configured. Run `proxmox-watchdog setup ssh --ssh-for node-package`; see docs/node-package.md for its settings.'
    return fail(cli, { exit: 'configuration', sentence })
  }
  const canvas = createCanvas(cli.terminal)
  const plans = await mapInBatches(selection.nodes, async (node) => ({ node, ...(await node.plan(subcommand)) }))
  const failures = plans.filter((plan) => !plan.ok)
  if (failures[0] !== undefined) {
    const sentence = [...failures.map((failure) => failure.sentence), 'Nothing was changed.'].join('\n')
    return fail(cli, { exit: nodeFailureToExitStatus(failures[0]), sentence })
  }
  const changes = plans.filter((plan) => plan.ok)
  cli.terminal.out(renderDiffs(changes, canvas))
  const pendingChanges = changes.filter(({ diff }) => diff.length > 0)
  if (pendingChanges.length === 0 || options.dryRun === true) return 'ok'
  const pendingNames = pendingChanges.map(({ node }) => node.name)
  const effect = subcommand === 'configure' ? '' : ' qmeventd may be restarted; the guests will keep running.'
  const confirmed = await confirm(
    cli,
    `This will make changes on ${formatList(pendingNames)}.${effect}`,
    options.yes === true,
  )
  if (!confirmed.ok) return fail(cli, confirmed)
  for (const [index, { node, apply }] of pendingChanges.entries()) {
    const applied = await apply()
    if (!applied.ok) {
      const rest = pendingNames.slice(index + 1)
      const sentence = `${applied.sentence}${rest.length > 0 ? ` Nodes skipped: ${formatList(rest)}.` : ''} It is safe to run the command again.`
      return fail(cli, { exit: nodeFailureToExitStatus(applied), sentence })
    }
    cli.terminal.out(
      [
        `${canvas.paint('bold', node.name)}: ${COMPLETION_LABELS[subcommand]}`,
        ...applied.lines.map((line) => `  ${sanitizeLine(line)}`),
      ].join('\n'),
    )
    if (subcommand !== 'remove') cli.terminal.out(renderComponentStatus(await node.status(), canvas))
  }
  const reminder = formatNextStepHint(configuration, subcommand, pendingNames)
  if (reminder !== undefined) cli.terminal.err(reminder)
  return 'ok'
}

export async function showNodes(cli: Cli, names: readonly string[], options: NodesOptions): Promise<ExitStatus> {
  const selection = selectNodes(cli, names, options.all ?? names.length === 0)
  if (!selection.ok) return fail(cli, selection)
  const found = await mapInBatches(selection.nodes, async (node) => ({ node: node.name, status: await node.status() }))
  const nodes = found.map(({ node, status }) =>
    status.ok
      ? { node, ...status, ok: status.parts.every(({ level }) => level !== 'warning') }
      : { node, ok: false, error: status.sentence, parts: [] },
  )
  const ok = nodes.every((report) => report.ok)
  const canvas = createCanvas(cli.terminal)
  const blocks = found.map(({ node, status }) => {
    const version = status.ok && status.version !== undefined ? `: version ${sanitizeLine(status.version)}` : ''
    return `${canvas.paint('bold', node)}${version}\n${renderComponentStatus(status, canvas)}`
  })
  cli.terminal.out(options.json === true ? JSON.stringify({ ok, nodes }, null, 2) : blocks.join('\n\n'))
  return ok ? 'ok' : 'no'
}

function selectNodes(cli: Cli, requestedNames: readonly string[], all: boolean): NodeSelection {
  if (all ? requestedNames.length > 0 : requestedNames.length === 0)
    return { ok: false, exit: 'usage', sentence: 'Specify either node names or --all.' }
  const { stateDirectory } = cli.globalOptions()
  const loaded = loadCliConfiguration(cli)
  if (!loaded.ok) return loaded
  const configuration = { ...loaded.configuration, ...(stateDirectory && { stateDirectory: resolve(stateDirectory) }) }
  const managedHosts = configuration.nodes?.hosts ?? listClusterHosts(configuration)
  if (managedHosts.length === 0) {
    return {
      ok: false,
      exit: 'configuration',
      sentence: 'None of the hosts belongs to a cluster configured under `proxmox`: see docs/node-package.md.',
    }
  }
  const hosts = configuration.hosts.map(({ name }) => name)
  const unknown = requestedNames.find((name) => findName(hosts, name) === undefined)
  if (unknown !== undefined)
    return {
      ok: false,
      exit: 'usage',
      sentence: `Unknown host ${unknown}. Available nodes: ${managedHosts.join(', ')}.`,
    }
  const names = new Set(all ? managedHosts : requestedNames.flatMap((name) => findName(hosts, name) ?? []))
  return { ok: true, configuration, nodes: [...names].map((name) => new ManagedNode(configuration, name)) }
}

async function mapInBatches<T>(nodes: readonly ManagedNode[], query: (node: ManagedNode) => Promise<T>): Promise<T[]> {
  const results: T[] = []
  for (let from = 0; from < nodes.length; from += MAX_CONCURRENT_CONNECTIONS) {
    results.push(...(await Promise.all(nodes.slice(from, from + MAX_CONCURRENT_CONNECTIONS).map(query))))
  }
  return results
}

function nodeFailureToExitStatus({ code }: NodeFailure): ExitStatus {
  if (code === 'not-configured') return 'configuration'
  if (code === 'unauthorized') return 'noPermission'
  return code === 'unreachable' || code === 'timeout' ? 'unavailable' : 'no'
}

function formatNextStepHint(
  configuration: Configuration,
  subcommand: PackageCommand,
  changedNodes: readonly string[],
): string | undefined {
  const { nodes } = configuration
  if (!nodes?.networkRescue.enabled && !nodes?.networkCards.reset) return undefined
  const configuredHosts = changedNodes.filter((name) => nodes.hosts.includes(name))
  if (subcommand === 'remove' && configuredHosts.length > 0) {
    return `A power cycle of ${formatList(configuredHosts)} may be delayed for up to another hour to give the node time to repair its network. To remove the delay now, change \`nodes.hosts\` or remove \`nodes\`.`
  }
  if (subcommand === 'remove' || changedNodes.every((name) => isNodeActing(configuration, name))) return undefined
  return 'With `mode: dry-run` the nodes only log network repairs instead of making them. After changing the mode, run `proxmox-watchdog nodes configure --all`.'
}

/** Renders the diffs, grouping nodes whose diffs are identical. */
function renderDiffs(changes: readonly { node: ManagedNode; diff: readonly string[] }[], { paint }: Canvas): string {
  const groupsByDiff = Map.groupBy(changes, ({ diff }) =>
    diff.map((line) => `\n${paint(DIFF_STYLE[line.charAt(0)], sanitizeLine(line))}`).join(''),
  )
  return [...groupsByDiff]
    .map(
      ([diff, group]) =>
        `${paint('bold', group.map(({ node }) => node.name).join(', '))}:${diff || ' nothing to change'}`,
    )
    .join('\n\n')
}

function renderComponentStatus(status: Result<NodeStatus>, { paint, columns }: Canvas): string {
  if (!status.ok) return `  ${paint('red', status.sentence)}`
  return status.parts
    .map(({ level, part, text }) =>
      wrap(
        `  ${paint(LEVEL_STYLE[level], level.padEnd(8))} ${sanitizeLine(part).padEnd(16)} ${sanitizeLine(text)}`,
        columns,
        ' '.repeat(28),
      ),
    )
    .join('\n')
}
