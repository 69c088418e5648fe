import { oldestMajorVersion } from '../audit/access/features.ts'
import { findMissingPrivileges, type Permissions } from '../audit/access/privileges.ts'
import { explainIdleReplication, isManagedByHa } from '../cluster/guest-state.ts'
import { findShutdownTask } from '../cluster/guest-tasks.ts'
import { detectHaTransition, MOVING_SERVICE_STATES } from '../cluster/ha-transition.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes, isStatusFromLastBoot } from '../cluster/node-times.ts'
import type { ReadinessFacts } from '../cluster/readiness-facts.ts'
import { findStopRequest } from '../cluster/stop-requests.ts'
import { findMissingStorage } from '../cluster/storage-problems.ts'
import type { CephStatus } from '../cluster/types.ts'
import { withConfigs } from '../guests/start/lost-guests.ts'
import { listRivals, listUnreadiness, measureFreeBytes } from '../guests/start/readiness.ts'
import { listUnfencedNodes, nodesHoldingWatchdog } from '../node-watchdog/lrm.ts'
import type {
  PowerPlanCluster,
  PowerPlanGuest,
  PowerPlanHaState,
  PowerPlanNode,
} from '../state/features/ups-observation.ts'
import { addMs } from '../time.ts'

/**
 * Extracts the data for the power failure plan from a cluster model. `findHostName` maps a node to its configured host
 * name.
 */
export function toPowerPlanCluster(
  model: ClusterModel,
  findHostName: (node: string) => string | undefined,
  permissions?: Permissions,
  readiness?: ReadinessFacts,
): PowerPlanCluster {
  const { cluster, at, trusted, margin, ceph } = model
  const hasCeph = ceph !== undefined && ceph.value.health !== 'unknown'
  const lacks = permissions === undefined ? undefined : listMissingPlanPrivileges(permissions, hasCeph, model)
  const complete = withConfigs(model, readiness?.configs)
  return {
    cluster,
    at,
    trusted,
    nodes: model.nodes.map((node): PowerPlanNode => {
      const host = findHostName(node.name)
      return {
        node: node.name,
        host,
        online: node.online === true,
        votes: model.votes?.find((entry) => entry.node === node.name)?.votes ?? 1,
        freeBytes: readiness && measureFreeBytes(node.name, model, readiness.runs),
      }
    }),
    guests: complete.guests
      .filter(({ template }) => !template)
      .map((guest) => toPowerPlanGuest(guest, complete, readiness)),
    ha: toPowerPlanHaState(model, lacks),
    lacks,
    ...(margin === undefined
      ? {}
      : {
          quorum: {
            present: margin.presentVotes,
            needed: margin.neededVotes,
            qdeviceVotes: margin.qdevice === 'connected' ? margin.qdeviceVotes : 0,
          },
        }),
    ceph: hasCeph,
    ...(hasCeph ? { cephFlags: parseCephFlags(ceph.value), cephTroubles: listCephProblems(ceph.value) } : {}),
    // Jobs that cannot run are excluded, so that the plan does not wait for them.
    replication: model.replication
      .filter((job) => explainIdleReplication(job, model) === undefined)
      .map(({ id, source, lastSyncS, failures }) => {
        return { job: id, node: source, lastSyncMs: lastSyncS * 1_000, failing: failures > 0 }
      }),
  }
}

const FEATURE_BY_PRIVILEGE = {
  'Sys.PowerMgmt': 'nodes',
  'VM.PowerMgmt': 'guests',
  'Sys.Console': 'ha',
  'Sys.Modify': 'ceph',
} as const

function listMissingPlanPrivileges(
  permissions: Permissions,
  hasCeph: boolean,
  { nodes }: ClusterModel,
): NonNullable<PowerPlanCluster['lacks']> {
  const major = oldestMajorVersion(nodes.map(({ version }) => version))
  const features = ['power', ...(hasCeph ? (['ceph-flags'] as const) : [])] as const
  const missing = features.flatMap((feature) => findMissingPrivileges(feature, permissions, major))
  return missing.flatMap(({ path, privilege }) => {
    const affectedFeature = FEATURE_BY_PRIVILEGE[privilege as keyof typeof FEATURE_BY_PRIVILEGE]
    return affectedFeature === undefined
      ? []
      : [{ for: affectedFeature, sentence: `the API token lacks ${privilege} on ${path}` }]
  })
}

function toPowerPlanGuest(
  guest: GuestModel,
  model: ClusterModel,
  readiness: ReadinessFacts | undefined,
): PowerPlanGuest {
  const { id, name, node, tags, onboot, order, upS, downS, lock } = guest
  const running = isStatusFromLastBoot(guest, model) ? undefined : guest.running
  return {
    guest: id,
    name: name === '' ? id : name,
    node,
    running,
    tags,
    onboot: onboot === true,
    order,
    storages: guest.needs,
    missingStorage: running === false ? findMissingStorage(guest, model) : undefined,
    // The plan also starts a guest whose status is unknown, as it is just after a boot.
    unreadiness: running ? undefined : listUnreadiness({ ...guest, running }, model, readiness),
    rivals:
      !running && readiness ? listRivals(guest, model.guests, readiness.runs).map(({ other }) => other.id) : undefined,
    isKeptOff: running === false ? readiness?.runs[id]?.stop?.isKeptOff : undefined,
    stopRequest: toStopRequest(guest, model),
    shutdownTask: findShutdownTask(model.tasks, guest.vmid),
    ...(upS === undefined ? {} : { upMs: upS * 1_000 }),
    ...(downS === undefined ? {} : { downMs: downS * 1_000 }),
    ha: isManagedByHa(guest),
    ...(guest.ha?.state === 'error' && { haError: true }),
    locked: lock !== undefined,
    lock,
  }
}

function toStopRequest(guest: GuestModel, model: ClusterModel): PowerPlanGuest['stopRequest'] {
  const request = findStopRequest(guest, model)
  if (request === undefined) return undefined
  const { startS, endS, origin, isToHa } = request
  const toInstant = (atS: number) => addMs(model.at, (atS - getNodeTimes(model, guest.node).nowS) * 1000)
  return { at: toInstant(startS), endedAt: endS === undefined ? undefined : toInstant(endS), origin, isToHa }
}

function listCephProblems({ checks, muted = [] }: CephStatus): readonly string[] {
  const harmlessPrefixes = ['OSDMAP_FLAGS: noout flag', ...muted.map((name) => `${name}:`)]
  return checks.filter((check) => !harmlessPrefixes.some((prefix) => check.startsWith(prefix)))
}

/**
 * Extracts the OSD flags from Ceph's status, which reports them only in a health warning such as
 * `OSDMAP_FLAGS: noout,pauserd,pausewr flag(s) set`.
 */
function parseCephFlags({ checks }: CephStatus): readonly string[] {
  const flagList = checks
    .map((check) => /^OSDMAP_FLAGS: (\S+) flag/.exec(check)?.[1])
    .find((flags) => flags !== undefined)
  return flagList?.split(',') ?? []
}

/**
 * Summarizes the HA state for the power failure plan, including whether the node watchdogs are inactive. They are
 * inactive if HA is disarmed. They are also inactive if HA has no services and its local resource managers are idle.
 *
 * Newer Proxmox versions report whether HA is armed and can disarm it with one command. In older versions, each service
 * has to be set to `ignored` instead.
 */
function toPowerPlanHaState(model: ClusterModel, lacks: PowerPlanCluster['lacks']): PowerPlanHaState {
  const ha = model.ha?.value
  if (ha === undefined) return { quiet: false, way: 'none', why: 'the HA status could not be fetched', services: [] }
  const managed = ha.services.filter(({ state, requestState }) => state !== 'ignored' && requestState !== 'ignored')
  const services = managed.map(({ sid, requestState }) => ({ sid, request: requestState ?? 'started' }))
  // A service in `error` does not wake an idle LRM (`count_active_services` in PVE/HA/Tools.pm).
  const failed = managed.filter(({ state }) => state === 'error').map(({ sid, node }) => ({ sid, node }))
  const { busy } = detectHaTransition(model)
  const missingPrivilege = lacks?.find((privilege) => privilege.for === 'ha')
  const holding = nodesHoldingWatchdog(model)
  const disarmed = ha.armed === 'disarmed'
  // In `freeze` mode, HA accepts a request to shut down a guest but does not carry it out, and it ignores a second
  // `disarm-ha`. The guests can be stopped only after each service has been set to `ignored` (PVE/HA/Manager.pm;
  // `service_check_ha_state` in PVE/HA/Config.pm).
  const isFrozen = ha.resourceMode === 'freeze'
  return {
    quiet: holding.length === 0 && ((disarmed && !isFrozen) || services.length === failed.length),
    holding,
    unfenced: listUnfencedNodes(model),
    disarmed,
    way: missingPrivilege !== undefined ? 'none' : ha.armed === 'unknown' || isFrozen ? 'ignore' : 'disarm',
    why: missingPrivilege?.sentence,
    services,
    failed,
    moving: managed.some(({ state }) => MOVING_SERVICE_STATES.has(state)),
    busy,
  }
}
