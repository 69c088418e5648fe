import { updatesSchema } from '../../../src/config/schema/updates.ts'
import { stageSchema } from '../../../src/config/schema/ups.ts'
import type { UpdatesPolicy } from '../../../src/core/state/features/updates.ts'
import type { UpsPolicy } from '../../../src/core/state/ups-policy.ts'
import type { GuestSpec } from '../../../src/lab/world/cluster/spec.ts'
import type { ClusterSpec } from '../../../src/lab/world/index.ts'
import { DEFAULT_UPS } from '../../support/config/defaults.ts'
import { device, host, MINUTE, policyOf, ref, SECOND, type Setup } from '../setup.ts'

export type SiteOptions = {
  /** The number of nodes. The default is 3. */
  readonly nodes?: number
  /** The `updates` section of the configuration file. */
  readonly updates?: object
  readonly cluster?: Partial<ClusterSpec>
  /** The guests to use instead of `GUESTS`. */
  readonly guests?: readonly GuestSpec[]
  readonly batteryWattHours?: number
  readonly runsOn?: string
  /** This host has `mayBeOff`. */
  readonly spare?: string
  /** This host is switched by its BMC instead of its outlet. */
  readonly bmcOf?: string
}

export const OWN_ADDRESS = '192.0.2.77'

const BMC = { ...device('bmc', 0), outlets: [{ outlet: '', protected: false }] }

/** Each node has 16 GiB. A guest without `storage` is on the shared one. */
export const GUESTS: readonly GuestSpec[] = [
  { vmid: 100, name: 'web', node: 'pve1', ha: 'started' },
  { vmid: 101, name: 'app', node: 'pve1', onboot: true },
  { vmid: 102, name: 'dns', node: 'pve2', type: 'lxc', onboot: true },
  { vmid: 103, name: 'gpu', node: 'pve2', hasPassthrough: true, tags: ['update-shutdown'] },
  { vmid: 104, name: 'old', node: 'pve2', running: false },
]

export function updateSite(options: SiteOptions): Setup {
  const { nodes = 3, guests = GUESTS, batteryWattHours: capacityWattHours, runsOn, bmcOf, spare } = options
  const names = Array.from({ length: nodes }, (_, index) => `pve${index + 1}`)
  const cluster: ClusterSpec = {
    name: 'main',
    nodes: names.map((name) => ({ host: name, memoryBytes: 16 * 1024 ** 3 })),
    storages: [{ name: 'local' }, { name: 'nas', shared: true, serverHost: 'nas' }],
    guests: guests.map((guest) => ({ storage: 'nas', ...guest })),
    hasJournals: false,
    ...options.cluster,
  }
  const written = {
    hosts: names,
    waitDeadline: '10m',
    migrationDeadline: '10m',
    rebootDeadline: '5m',
    ...options.updates,
  }
  const quick = { offHoldMs: 30 * SECOND, bootGraceMs: 3 * MINUTE }
  return {
    world: {
      strips: [{ name: 'strip', deviceId: 'ID-STRIP', outletCount: 6 }],
      hosts: [
        ...names.map((name, outlet) => ({ name, supplies: [{ strip: 'strip', outlet }], bootMs: 60 * SECOND })),
        { name: 'nas', cluster: 'storage', supplies: [{ strip: 'strip', outlet: 5 }] },
      ],
      clusters: [cluster],
      upses: capacityWattHours === undefined ? [] : [{ name: 'rack', strips: ['strip'], capacityWattHours }],
    },
    policy: policyOf(
      names.map((name, outlet) =>
        host(name, [[name === bmcOf ? ref('bmc', '') : ref('strip', outlet)]], {
          ...quick,
          runsHere: name === runsOn,
          mayBeOff: name === spare,
        }),
      ),
      [device('strip', 6), ...(bmcOf === undefined ? [] : [BMC])],
      {
        updates: updatesSchema.parse(written) as UpdatesPolicy,
        ups: capacityWattHours === undefined ? undefined : upsOf(names),
      },
    ),
    bmcs: bmcOf === undefined ? {} : { bmc: bmcOf },
    peers: { cluster: 'main', pollMs: 20 * SECOND },
  }
}

function upsOf(names: readonly string[]): UpsPolicy {
  return {
    ...DEFAULT_UPS,
    hosts: names.map((name) => ({
      host: name,
      units: ['rack'],
      onBatteryWhen: 'any',
      shutdownBy: ['api'],
      startBy: ['firmware', 'outlet'],
    })),
    stages: [stageSchema.parse({ name: 'all', after: '2m', hosts: names })],
    stableMs: MINUTE,
    returnChargePercent: 0,
  }
}
