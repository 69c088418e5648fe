import { findOwnFailure } from '../../../../src/lab/world/cluster/applications.ts'
import type { Guest, GuestSpec, WorldSpec } from '../../../../src/lab/world/index.ts'
import type { Choices } from './choices.ts'
import { NEIGHBOUR, type SiteSpec, SUBJECT } from './traits.ts'

/** Discovery tries this port. */
export const APPLICATION = { port: 8080, startMs: 45_000 }
export const APPLICATION_ALERTS = /Application/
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

/** Lists the guests whose application rings, and says whether the configuration allows the restart of each. */
export function listRingingApplications({ application, subject, restarts, onPage }: SiteSpec) {
  if (subject === undefined) return application?.restart === undefined ? [] : [application]
  const neighbour = { guest: NEIGHBOUR, restart: false }
  return subject === 'bare-vm' ? [neighbour] : [{ guest: SUBJECT, restart: restarts === true && !onPage }, neighbour]
}

export const hasRingingApplication = (spec: SiteSpec, { name }: Pick<Guest, 'name'>) =>
  listRingingApplications(spec).some(({ guest }) => guest === name)

export const listDeadPorts = (guest: Guest) =>
  guest.applications.filter((application) => findOwnFailure(guest, application) !== undefined).map(({ port }) => port)

/** An application that the watchdog has only found may have been removed, so it is down only if its owner lets it ring. */
export const isApplicationDown = (spec: SiteSpec, choices: Choices, guest: Guest) =>
  listDeadPorts(guest).some((port) => hasRingingApplication(spec, guest) || choices.rings(guest, port))
