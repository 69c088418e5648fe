import type { InitialDevice } from '../../config/initial.ts'
import type { HubSwitch } from '../../ports/power-device.ts'
import type { DeviceDiscoveryResult } from '../discover-device.ts'

export type IdentifiedDevice = DeviceDiscoveryResult & { readonly ok: true }

/** An outlet with the name of the host that it powers, if that is known. */
export type MappedOutlet = HubSwitch & { readonly host?: string }

/** A host to assign to an outlet. `outlet` is set if the user has specified which outlet powers the host. */
export type HostToMap = { readonly name: string; readonly outlet?: string }

/**
 * Assigns hosts to the outlets of a device. The user's assignments take precedence. Any other host is matched to the
 * outlet that has the same name.
 */
export function proposeOutlets({ identity, setup }: IdentifiedDevice, hosts: readonly HostToMap[]): MappedOutlet[] {
  // If there is one host and the device has one outlet, assume that this outlet powers the host. This does not apply to
  // a smart home hub, whose only switch could control anything.
  const isHub = setup.hubSchema !== undefined
  const isSingleOutlet = !isHub && identity.outlets.length === 1 && hosts.length === 1 && hosts[0]?.outlet === undefined
  return identity.outlets.map((outlet) => ({
    ...outlet,
    host: (isSingleOutlet ? hosts[0] : findHostForOutlet(outlet, hosts))?.name,
  }))
}

function findHostForOutlet({ outlet, alias }: HubSwitch, hosts: readonly HostToMap[]): HostToMap | undefined {
  const matchesAlias = (host: HostToMap) =>
    host.outlet === undefined && host.name.toLowerCase() === alias?.trim().toLowerCase()
  return hosts.find((host) => host.outlet === outlet) ?? hosts.find(matchesAlias)
}

/**
 * Returns the power devices to write to the configuration. A smart home hub yields one device for each of its switches
 * that powers a host.
 */
export function buildDeviceEntries(found: IdentifiedDevice, outlets: readonly MappedOutlet[]): InitialDevice[] {
  const { identity, setup, section } = found
  const device = { driver: found.driver.driver, model: identity.model, outletNumberingHint: setup.outletNumberingHint }
  if (setup.hubSchema === undefined) return [{ ...device, name: setup.name, section, outlets }]
  return outlets
    .filter(({ host }) => host !== undefined)
    .map((outlet, index) => ({
      ...device,
      name: `${setup.name}-${index + 1}`,
      section: [...section, ...(outlet.section ?? [])],
      outlets: [{ ...outlet, outlet: '' }],
    }))
}
