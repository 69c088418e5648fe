import {
  readAgentAddresses,
  readContainerAddresses,
  readGuestConfig,
} from '../../clients/proxmox/reading/guest-config.ts'
import type { ProxmoxConfiguration } from '../../config/proxmox.ts'
import type { GuestConfig } from '../../core/cluster/types.ts'
import type { Row } from '../../core/lenient-parse.ts'
import { queryClusters } from './cluster-discovery.ts'

/**
 * Reads the configuration of a guest in `/cluster/resources`, and adds the addresses that the guest reports. Returns
 * undefined if its node does not respond.
 */
export async function discoverGuest(
  cluster: ProxmoxConfiguration,
  { node, type, vmid }: Row,
): Promise<GuestConfig | undefined> {
  const read = async (path: string) =>
    (await queryClusters({ proxmox: [cluster] }, `/nodes/${node}/${type}/${vmid}/${path}`))[0]?.data
  const config = readGuestConfig(await read('config'))
  if (config === undefined || (type === 'qemu' && !config.agent)) return config
  const reported =
    type === 'lxc'
      ? readContainerAddresses(await read('interfaces'))
      : readAgentAddresses(await read('agent/network-get-interfaces'))
  return { ...config, addresses: [...config.addresses, ...reported] }
}
