import { parseWatchdogMuxJournal } from '../../../src/core/audit/mux-journal.ts'
import type { AlertingPath, AuditedEndpoint, AuditedGuest, AuditInput } from '../../../src/core/audit/types.ts'
import { buildClusterModel } from '../../../src/core/cluster/model.ts'
import type { HaStatus } from '../../../src/core/cluster/types.ts'
import { mapDependencies } from '../../../src/core/dependencies/detect.ts'
import type { Row } from '../../../src/core/lenient-parse.ts'
import type { NodeWatchdogFacts } from '../../../src/core/node-watchdog/inspection.ts'
import { parseGuestRequirements } from '../../../src/core/placement/guest-needs.ts'
import type { ServiceIdentity } from '../../../src/core/state/features/dependencies.ts'
import type { DisarmRow } from '../../../src/core/state/features/disarm.ts'
import type { UpsPolicy } from '../../../src/core/state/ups-policy.ts'
import { listArmedHaRisks } from '../../../src/core/ups/risks.ts'
import { toPowerPlanCluster } from '../../../src/core/ups/site.ts'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  lrm,
  NOW,
  type TestClusterSpec,
} from '../../support/core/cluster/lab.ts'
import { nodeFactsFixture } from '../../support/core/node-watchdog/observations.ts'

/** One test case. It lists the differences from a freshly installed home lab that does not use HA. */
export type Situation = {
  /** A description of the case for the reader. */
  readonly about: string
  readonly nodes?: readonly string[]
  readonly specs?: TestClusterSpec['specs']
  readonly qdevice?: 'connected' | 'failed'
  readonly ha?: Partial<HaStatus>
  /** The nodes with active HA. */
  readonly active?: readonly string[]
  /** The guests that have an address. */
  readonly guests?: Readonly<Record<string, { readonly node: string; readonly address: string; readonly config?: Row }>>
  /** The differences from a fresh node, or null if the node was not inspected over SSH. */
  readonly inside?: Readonly<Record<string, Partial<NodeWatchdogFacts> | null>>
  /** The journal lines, or null if the journal cannot be read. */
  readonly journals?: Readonly<Record<string, readonly string[] | null>>
  readonly endpoints?: readonly AuditedEndpoint[]
  readonly permissions?: Readonly<Record<string, readonly string[]>>
  readonly features?: AuditInput['clusters'][number]['features']
  readonly disarmed?: readonly DisarmRow[]
  /** The stages of a power failure plan whose token may not disarm HA. */
  readonly upsStages?: UpsPolicy['stages']
  /** The keys are the VMIDs of entries in `guests`. */
  readonly guestWatchdogs?: Readonly<Record<string, Omit<AuditedGuest, 'guest'>>>
  readonly path?: Partial<AlertingPath> & {
    readonly ownAddresses?: readonly string[]
    readonly relied?: readonly ServiceIdentity[]
  }
}

const RELIED: readonly ServiceIdentity[] = [
  { kind: 'power-device', name: 'strip', addresses: ['10.0.8.1'] },
  { kind: 'gateway', name: '10.0.0.254', addresses: ['10.0.0.254'] },
  { kind: 'channel', name: 'mail', addresses: ['192.0.2.25'] },
]

const START = (node: string) =>
  `Nov 20 18:58:28 ${node} watchdog-mux[134]: Watchdog driver 'Software Watchdog', version 0`

export function inputOf(situation: Situation): AuditInput {
  const { nodes = ['pve1', 'pve2', 'pve3'], specs = {}, guests = {}, active = [], ha = {} } = situation
  const rows = Object.entries(guests).map(([vmid, { node }]) => guest(Number(vmid), node))
  const configs = Object.entries(guests).map(([vmid, { address, config: given = {} }]) => [
    `qemu/${vmid}`,
    buildGuestConfig({ addresses: [address], startNeeds: parseGuestRequirements(given) }),
  ])
  const lrms = nodes.map((node) =>
    active.includes(node) ? { ...lrm(node, 'active'), watchdog: 'active' as const } : lrm(node),
  )
  const views = buildClusterViews({
    nodes,
    specs,
    guests: rows,
    configs: Object.fromEntries(configs),
    ha: { lrms, armed: active.length > 0 ? 'armed' : 'standby', ...ha },
    ...(situation.qdevice === undefined
      ? {}
      : { view: { qdevice: { at: NOW, value: { state: situation.qdevice, algorithm: 'ffsplit', words: '' } } } }),
  })
  const model = buildClusterModel(views, NOW)
  const { ownAddresses = ['10.0.9.9'], relied = RELIED, ...path } = situation.path ?? {}
  return {
    clusters: [
      {
        cluster: 'home',
        model,
        nodes: model.nodes.map((node) => factsOf(situation, node)),
        endpoints: situation.endpoints ?? nodes.map((_, i) => ({ url: `https://10.0.0.${i + 1}:8006`, trust: 'ca' })),
        features: situation.features ?? ['views'],
        permissions: situation.permissions ?? { '/': ['Datastore.Audit', 'Sys.Audit', 'VM.Audit'] },
        disarmed: situation.disarmed ?? [],
        failover: {
          model,
          bridges: new Map(),
          settings: { constraints: new Map(), scheduler: 'basic', storages: new Map() },
        },
        guestWatchdogs: model.guests.flatMap((each) => {
          const diagnosis = situation.guestWatchdogs?.[each.vmid]
          return diagnosis === undefined ? [] : [{ ...diagnosis, guest: each }]
        }),
        armedHaRisks:
          situation.upsStages &&
          listArmedHaRisks(
            toPowerPlanCluster(model, (node) => node, {}),
            { stages: situation.upsStages },
          ),
      },
    ],
    dependencies: mapDependencies(
      { services: [{ kind: 'watchdog', name: '', addresses: ownAddresses }, ...relied] },
      { hosts: [], clusters: [{ name: model.cluster, model }] },
    ),
    path: {
      nowMs: NOW.wallMs,
      channels: ['mail', 'ntfy'],
      heartbeats: ['healthchecks'],
      hasRelay: false,
      drill: { lastMs: NOW.wallMs - 86_400_000, lastOk: true, lastOkMs: NOW.wallMs - 86_400_000 },
      hasFping: true,
      stateDirectory: '/var/lib/proxmox-watchdog',
      stateOnTmpfs: false,
      ...path,
    },
  }
}

type Node = ReturnType<typeof buildClusterModel>['nodes'][number]

function factsOf(
  situation: Situation,
  { name, online, lrm: local }: Node,
): AuditInput['clusters'][number]['nodes'][number] {
  const lines = situation.journals?.[name]
  const within = situation.inside?.[name]
  return {
    node: name,
    master: name === 'pve1' && (situation.active ?? []).length > 0,
    ...(online === undefined ? {} : { online }),
    ...(local === undefined ? {} : { lrm: local }),
    ...(lines === null
      ? { journalError: `The journal of ${name} may not be read: it needs Sys.Syslog on /nodes/${name}.` }
      : { journal: parseWatchdogMuxJournal(name, lines ?? [START(name)]) }),
    ...(within === undefined || within === null
      ? {}
      : { inside: nodeFactsFixture({ marker: (situation.active ?? []).includes(name), ...within }) }),
  }
}
