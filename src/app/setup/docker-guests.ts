import {
  readAgentAddresses,
  readContainerAddresses,
  readGuestConfig,
} from '../../clients/proxmox/reading/guest-config.ts'
import { parseTags } from '../../clients/proxmox/reading/resources.ts'
import type { Configuration } from '../../config/configuration.ts'
import { DOCKER_BRIDGE_ADDRESS } from '../../core/dependencies/subnets.ts'
import { maybeText, type Row } from '../../core/lenient-parse.ts'
import { hasTag } from '../../core/patching/inventory.ts'
import { queryClusters } from './cluster-discovery.ts'

type DockerGuest = { readonly name: string; readonly address?: string }

/** Finds the running guests that are tagged `docker`. */
export async function findDockerGuests({ proxmox }: Configuration) {
  const guests: DockerGuest[] = []
  const unreachableClusters: string[] = []
  for (const settings of proxmox) {
    const query = async (path: string) => (await queryClusters({ proxmox: [settings] }, path))[0]
    const rows = (await query('/cluster/resources'))?.rows
    if (rows === undefined) unreachableClusters.push(settings.cluster)
    for (const row of rows ?? []) {
      if (row.status !== 'running' || !hasTag({ tags: parseTags(row.tags) }, 'docker')) continue
      const address = await findAddress(row, async (path) => (await query(path))?.data)
      guests.push({ name: maybeText(row.name) ?? `guest-${row.vmid}`, address })
    }
  }
  return { guests, unreachableClusters }
}

async function findAddress({ node, type, vmid }: Row, read: (path: string) => Promise<unknown>) {
  const path = `/nodes/${node}/${type}/${vmid}`
  const configured = readGuestConfig(await read(`${path}/config`))?.addresses ?? []
  const reported =
    type === 'lxc'
      ? readContainerAddresses(await read(`${path}/interfaces`))
      : readAgentAddresses(await read(`${path}/agent/network-get-interfaces`))
  return [...configured, ...reported].find((address) => !address.includes(':') && !DOCKER_BRIDGE_ADDRESS.test(address))
}
