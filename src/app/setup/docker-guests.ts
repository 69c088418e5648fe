import { parseTags } from '../../clients/proxmox/reading/resources.ts'
import type { Configuration } from '../../config/configuration.ts'
import { DOCKER_BRIDGE_ADDRESS } from '../../core/dependencies/subnets.ts'
import { maybeText } from '../../core/lenient-parse.ts'
import { hasTag } from '../../core/patching/inventory.ts'
import { queryClusters } from './cluster-discovery.ts'
import { discoverGuest } from './guest-discovery.ts'

type DockerGuest = { readonly name: string; readonly address?: string }

/** Finds the running guests that are tagged `docker`. */
export async function findDockerGuests({ proxmox }: Configuration) {
  const guests: DockerGuest[] = []
  const unreachableClusters: string[] = []
  for (const settings of proxmox) {
    const rows = (await queryClusters({ proxmox: [settings] }, '/cluster/resources'))[0]?.rows
    if (rows === undefined) unreachableClusters.push(settings.cluster)
    for (const row of rows ?? []) {
      if (row.status !== 'running' || !hasTag({ tags: parseTags(row.tags) }, 'docker')) continue
      const { addresses = [] } = (await discoverGuest(settings, row)) ?? {}
      const address = addresses.find((each) => !each.includes(':') && !DOCKER_BRIDGE_ADDRESS.test(each))
      guests.push({ name: maybeText(row.name) ?? `guest-${row.vmid}`, address })
    }
  }
  return { guests, unreachableClusters }
}
