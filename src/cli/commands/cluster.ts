import { Command } from 'commander'
import type { ClustersResponse } from '../../api/cluster.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client, Reply } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'
import type { Canvas } from '../text/canvas.ts'

type Options = { readonly watch?: boolean; readonly json?: boolean }

export function clusterCommand(cli: Cli): Command {
  return new Command('cluster')
    .description('show the nodes, quorum, HA, guests, storage, replication and tasks of a Proxmox cluster')
    .argument('[name]', 'show only this cluster')
    .option('-w, --watch', 'refresh every second, until Ctrl-C')
    .option('--json', 'print JSON; with --watch, one line per refresh')
    .addHelpText('after', '\nExamples:\n  proxmox-watchdog cluster\n  proxmox-watchdog cluster home --watch')
    .action(async (name: string | undefined, options: Options) =>
      cli.setExitStatus(await showClusters(cli, name, options)),
    )
}

async function showClusters(cli: Cli, name: string | undefined, options: Options): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const render = await loadRenderer(options)
  const { createCanvas } = await import('../text/canvas.ts')
  if (options.watch === true) {
    const { watch } = await import('../interruption.ts')
    return watch(cli, () => fetchClusters(found.client, name), options, render)
  }
  const reply = await fetchClusters(found.client, name)
  if (!reply.ok) return fail(cli, reply)
  cli.terminal.out(render(reply.value, createCanvas(cli.terminal)))
  return 'ok'
}

type ClusterRenderer = (clusters: ClustersResponse, canvas: Canvas) => string

async function loadRenderer({ json }: Options): Promise<ClusterRenderer> {
  if (json === true) return (value) => JSON.stringify(value, null, 2)
  const { renderCluster } = await import('../render/cluster.ts')
  const { sanitizeLine } = await import('../text/paint.ts')
  return ({ clusters }, canvas) => {
    const formatHeading = (name: string) =>
      clusters.length > 1 ? `${canvas.paint('bold', sanitizeLine(`Cluster ${name}`))}\n` : ''
    return clusters.map((cluster) => formatHeading(cluster.name) + renderCluster(cluster, canvas)).join('\n\n\n')
  }
}

async function fetchClusters(client: Client, name: string | undefined): Promise<Reply<ClustersResponse>> {
  const reply = await client.call('clusters')
  if (!reply.ok) return reply
  const allClusters = reply.value.clusters
  const { filterClustersByName, unknownClusterFailure } = await import('../names.ts')
  const clusters = filterClustersByName(allClusters, name)
  if (clusters.length > 0) return { ok: true, value: { clusters } }
  return unknownClusterFailure(allClusters, name)
}
