import { guestLockedMessage } from '../../world/cluster/guest-options.ts'
import { isHaManaged } from '../../world/cluster/guests.ts'
import { isAllowedByRules } from '../../world/cluster/ha-recovery.ts'
import { MIGRATION_DURATION_MS } from '../../world/cluster/migration.ts'
import { addTask } from '../../world/cluster/tasks.ts'
import type { Guest } from '../../world/index.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'
import { toFlag } from './cluster-handlers.ts'
import { diskVolumeId, requireLocalGuest } from './guest-handlers.ts'
import { noQuorumError, PveHttpError } from './http-error.ts'
import { formatUpid } from './task-handlers.ts'

// These handlers follow `migrate_vm_precondition` and `migrate_vm` in qemu-server 9.2.6 and pve-container 6.1.10.

export const migrationCheckHandler = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { cluster, node, delays, parameters } = call
    if (type === 'lxc' && !isVersion9(call)) {
      throw new PveHttpError(501, `Method 'GET /nodes/${node.name}/lxc/${parameters.vmid}/migrate' not implemented`)
    }
    if (!node.quorate) throw noQuorumError(delays.lockMs)
    const { guest } = requireLocalGuest(call, type)
    if (guest.lock !== undefined) throw new PveHttpError(500, guestLockedMessage(guest))
    const otherNodes = cluster.nodes.map(({ name }) => name).filter((name) => name !== node.name)
    const allowedNodes = otherNodes.filter((name) => !isVersion9(call) || isAllowedByRules(cluster, guest, name))
    const sid = `${type === 'qemu' ? 'vm' : 'ct'}:${guest.vmid}`
    const rule = { 'blocking-ha-resources': [{ sid, cause: 'node-affinity' }] }
    const blockedNodes = Object.fromEntries(
      otherNodes.filter((name) => !allowedNodes.includes(name)).map((name) => [name, rule]),
    )
    const running = toFlag(guest.running)
    if (type === 'lxc') return { running, 'allowed-nodes': allowedNodes, 'not-allowed-nodes': blockedNodes }
    const mapped = guest.mapping === undefined ? {} : { hostpci1: { name: guest.mapping } }
    return {
      running,
      allowed_nodes: allowedNodes,
      not_allowed_nodes: { ...Object.fromEntries(allowedNodes.map((name) => [name, {}])), ...blockedNodes },
      local_disks: hasLocalDisk(call, guest)
        ? [
            {
              volid: diskVolumeId(guest),
              cdrom: 0,
              is_unused: 0,
              size: 8 * 1024 ** 3,
              ...buildSnapshotReferenceField(guest),
            },
          ]
        : [],
      local_resources: guest.hasPassthrough ? ['hostpci0'] : [],
      'mapped-resources': Object.keys(mapped),
      ...(call.version !== '7.4' && { 'mapped-resource-info': mapped }),
    }
  }
}

/**
 * Starts a migration. Most errors are reported in the task status rather than in the HTTP response. For an HA guest,
 * the task succeeds even if the migration fails.
 */
export const migrateGuest = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { world, cluster, node, parameters, delays, caller } = call
    if (parameters.target === node.name) {
      throw new PveHttpError(400, 'Parameter verification failed.', { errors: { target: 'target is local node.' } })
    }
    if (!node.quorate) throw noQuorumError(delays.lockMs)
    const target = cluster.nodes.find(({ name }) => name === parameters.target)
    if (target === undefined) throw new PveHttpError(500, `no such cluster node '${parameters.target}'`)
    const { guest } = requireLocalGuest(call, type)
    const requestError = validateMigrationRequest(call, guest)
    if (requestError !== undefined) throw new PveHttpError(500, requestError)
    const taskFields = { node: node.name, id: `${guest.vmid}`, user: caller.user }
    const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
    if (service !== undefined && isHaManaged(cluster, guest)) {
      service.requestedTarget = target.name
      return formatUpid(call, addTask(world, cluster, { ...taskFields, type: 'hamigrate', forMs: 0 }))
    }
    const finalStatus = findMigrationStartError(call, guest)
    const forMs = finalStatus === undefined ? MIGRATION_DURATION_MS : 0
    const task = addTask(world, cluster, {
      ...taskFields,
      type: type === 'qemu' ? 'qmigrate' : 'vzmigrate',
      forMs,
      finalStatus,
    })
    if (finalStatus === undefined) Object.assign(guest, { lock: 'migrate', migration: { task, target } })
    return formatUpid(call, task)
  }
}

function validateMigrationRequest(
  { cluster, parameters: { online, restart, target } }: ApiCall,
  guest: Guest,
): string | undefined {
  if (guest.type === 'lxc') {
    const isAllowed = !guest.running || online === '1' || restart === '1'
    return isAllowed ? undefined : `can't migrate running container without --online or --restart`
  }
  if (guest.lock !== undefined) return guestLockedMessage(guest)
  if (!guest.running) return undefined
  if (online !== '1') return `can't migrate running VM without --online`
  const jobs = cluster.replications.filter((job) => job.guest === guest.id)
  if (jobs.length === 0 || jobs.some((job) => job.target === target)) return undefined
  return `Cannot live-migrate replicated VM to node '${target}' - not a replication target. Use 'force' to override.`
}

function findMigrationStartError(call: ApiCall, guest: Guest): string | undefined {
  if (guest.lock !== undefined) return guestLockedMessage(guest)
  if (!guest.running) return undefined
  const { online, 'with-local-disks': withDisks } = call.parameters
  if (guest.type === 'lxc') return online === '1' ? 'migration aborted' : undefined
  return hasLocalDisk(call, guest) && withDisks !== '1' ? 'migration aborted' : undefined
}

function buildSnapshotReferenceField({ snapshots }: Guest): object {
  if (snapshots.length === 0) return {}
  return { referenced_in_snapshot: Object.fromEntries(snapshots.map(({ name }) => [name, 1])) }
}

function hasLocalDisk({ cluster }: ApiCall, guest: Guest): boolean {
  return cluster.storages.find(({ name }) => name === guest.storage)?.shared !== true
}
