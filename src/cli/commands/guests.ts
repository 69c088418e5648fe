import { Command } from 'commander'
import type { Guest, GuestCountSummary, GuestsResponse } from '../../api/cluster.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client, CliFailure, Reply } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { guestWatchdogCommand } from './guest-watchdog.ts'

type Options = {
  readonly cluster?: string
  readonly all?: boolean
  readonly node?: string
  readonly tag?: string
  readonly down?: boolean
  readonly json?: boolean
}

export function guestsCommand(cli: Cli): Command {
  return new Command('guests')
    .description('list the Proxmox guests with their node, state, locks, HA state, tags and backups')
    .option('--cluster <name>', 'only for this cluster')
    .option('--all', 'include templates in --json')
    .option('--node <name>', 'only guests on this node')
    .option('--tag <tag>', 'only guests with this tag')
    .option('--down', 'only guests that are stopped or in an unknown state')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog guests --down\n  proxmox-watchdog guests --node pve2 --tag prod',
    )
    .addCommand(guestWatchdogCommand(cli))
    .action(async (options: Options) => cli.setExitStatus(await listGuests(cli, options)))
}

async function listGuests(cli: Cli, options: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await fetchGuests(found.client, options.cluster)
  if (!reply.ok) return fail(cli, reply)
  const { canonicalName } = await import('../names.ts')
  const node = await canonicalName(found.client, 'node', options.node)
  const filters = { ...options, node }
  const filteredClusters = reply.value.map((cluster) => ({
    ...cluster,
    guests: cluster.guests.filter((guest) => matchesFilters(guest, filters)),
  }))
  await printGuests(cli, filteredClusters, options)
  return 'ok'
}

type GuestsWithSummary = GuestsResponse & { readonly guestCounts: GuestCountSummary; readonly onlyNode?: string }

async function fetchGuests(
  client: Client,
  clusterName: string | undefined,
): Promise<Reply<readonly GuestsWithSummary[]>> {
  const clustersReply = await client.call('clusters')
  if (!clustersReply.ok) return clustersReply
  const allClusters = clustersReply.value.clusters
  const { filterClustersByName, unknownClusterFailure } = await import('../names.ts')
  const selectedClusters = filterClustersByName(allClusters, clusterName)
  if (selectedClusters.length === 0) return unknownClusterFailure(allClusters, clusterName)
  const replies = await Promise.all(selectedClusters.map(({ name }) => client.call('guests', { cluster: name })))
  const failed = replies.find((reply): reply is CliFailure => !reply.ok)
  return (
    failed ?? {
      ok: true,
      value: replies.flatMap((reply, index) => {
        const { guests: guestCounts, onlyNode } = selectedClusters[index] ?? {}
        return reply.ok && guestCounts !== undefined ? [{ ...reply.value, guestCounts, onlyNode }] : []
      }),
    }
  )
}

/** Reports whether a guest matches the filters. Templates always appear in the table, but in JSON only with --all. */
function matchesFilters(guest: Guest, { all, node, tag, down, json }: Options): boolean {
  return (
    (all === true || json !== true || !guest.template) &&
    (node === undefined || guest.node === node) &&
    (tag === undefined || guest.tags.some((guestTag) => guestTag.toLowerCase() === tag.toLowerCase())) &&
    (down !== true || (!guest.template && guest.running !== true))
  )
}

async function printGuests({ terminal }: Cli, clusters: readonly GuestsWithSummary[], options: Options): Promise<void> {
  const { json, node, tag, down } = options
  const withoutSummaries = clusters.map(({ guestCounts: _, ...cluster }) => cluster)
  if (json === true) {
    terminal.out(JSON.stringify({ clusters: withoutSummaries.map(({ onlyNode: _, ...cluster }) => cluster) }, null, 2))
    return
  }
  const { renderGuests } = await import('../render/guests.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  const isUnfiltered = node === undefined && tag === undefined && down !== true
  terminal.out(renderGuests(isUnfiltered ? clusters : withoutSummaries, createCanvas(terminal)))
}
