import { findOwnFailure } from '../../../../src/lab/world/cluster/applications.ts'
import type { Guest, GuestSpec, WorldSpec } from '../../../../src/lab/world/index.ts'
import type { SiteSpec } from './traits.ts'

/** Discovery tries this port. */
export const APPLICATION = { port: 8080, startMs: 45_000 }
export const APPLICATION_ALERTS = /Application/
/** The manual gives an application this long after each boot of its guest. */
const SLOW_START_MS = 15 * 60_000
const ADDRESSES = { addresses: ['192.0.2.80'], internalAddresses: ['172.17.0.1'] }

/** Gives the guest that the site names a web application, and an address that Proxmox can report. */
export function installApplication(world: WorldSpec, { application }: SiteSpec): WorldSpec {
  const install = (guest: GuestSpec) =>
    guest.name === application?.guest
      ? { ...guest, ...ADDRESSES, agent: guest.type !== 'lxc', applications: [APPLICATION] }
      : guest
  return {
    ...world,
    clusters: world.clusters?.map((cluster) => ({ ...cluster, guests: cluster.guests?.map(install) })),
  }
}

/** An application that is only starting, or is away with its guest or its storage, is not dead. */
export const hasDeadApplication = (guest: Guest) =>
  guest.applications.some((application) => findOwnFailure(guest, application) !== undefined)

/** An application that the watchdog has only found is never down, because its owner may have removed it. */
export const isApplicationDown = ({ application }: SiteSpec, guest: Guest) =>
  application?.guest === guest.name && application.restart !== undefined && hasDeadApplication(guest)

/** Reports whether a dead application cannot yet be told from one that is starting. */
export const mayBeStarting = ({ running, sinceMs }: Guest, nowMs: number) => running && nowMs - sinceMs < SLOW_START_MS
