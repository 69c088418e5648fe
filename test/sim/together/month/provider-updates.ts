import { MINUTE_MS, type Site } from '../site.ts'
import { serviceAddress } from '../sites/build.ts'

const ROUTER_UPDATE_MS = 4 * MINUTE_MS
const NAME_SERVER_UPDATE_MS = 3 * MINUTE_MS

/** The router reboots into a new release. It also provides the Wi-Fi, so the plug is away with it. */
export async function updateRouter(site: Site): Promise<void> {
  const strip = site.strip.name
  if (hasGuest(site, 'opnsense')) site.act({ kind: 'guest-reboot', guest: 'opnsense' })
  site.act({ kind: 'gateway-down' })
  site.act({ kind: 'strip-offline', strip })
  await site.sleep(ROUTER_UPDATE_MS)
  site.act({ kind: 'gateway-up' })
  site.act({ kind: 'strip-online', strip })
}

/** The name server does not respond while it is updated, and is then rebooted. */
export async function updateNameServer(site: Site): Promise<void> {
  const address = serviceAddress({}, 'nameServer')
  site.network.lostAddresses.add(address)
  await site.sleep(NAME_SERVER_UPDATE_MS)
  site.network.lostAddresses.delete(address)
  if (hasGuest(site, 'pihole')) site.act({ kind: 'guest-reboot', guest: 'pihole' })
}

const hasGuest = ({ cluster }: Site, name: string) => cluster.guests.some((guest) => guest.name === name)
