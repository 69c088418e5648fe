import { formatDurationText, formatList } from '../../format.ts'
import type { Instant } from '../../time.ts'

/**
 * An action on a Proxmox cluster. Every action is idempotent, so it can be resent if its result is lost. `guest` is an
 * ID such as `qemu/100`, and `host` is the node's name in the watchdog's configuration.
 */
export type ClusterAction =
  /**
   * Makes HA close the watchdog on each node, so that no node fences itself. With `disarm`, the action completes once
   * the watchdogs are closed. With `ignore`, it completes once HA reports the resources as ignored.
   */
  | ({ readonly do: 'quiet-ha' } & HaReleaseMethod)
  /**
   * Arms HA again after a `quiet-ha` action, using the same method. The action completes once HA is verified to be
   * armed.
   */
  | ({ readonly do: 'arm-ha' } & HaReleaseMethod)
  /** Sets or clears the Ceph flags in `flags`, in the given order. */
  | { readonly do: 'ceph-flags'; readonly set: boolean; readonly flags: readonly CephFlag[] }
  /**
   * Shuts a guest down, and force-stops it after `timeoutMs`. With `force`, the guest is stopped immediately. The
   * action completes when the guest is reported as stopped.
   */
  | {
      readonly do: 'stop-guest'
      readonly node: string
      readonly guest: string
      readonly timeoutMs: number
      readonly force?: boolean
    }
  /** Starts a guest. The action completes when the guest is reported as running or the start task has succeeded. */
  | { readonly do: 'start-guest'; readonly node: string; readonly guest: string }
  /** Runs `startall` for one guest. That removes stale backup locks, and starts the guest if it has `onboot`. */
  | { readonly do: 'clear-backup-lock'; readonly node: string; readonly guest: string }
  /** Sets the state that is requested from HA for a guest. The action completes when Proxmox has accepted it. */
  | {
      readonly do: 'request-ha-state'
      readonly node: string
      readonly guest: string
      readonly state: 'disabled' | 'started'
    }
  /**
   * Migrates a guest. A VM is migrated live. A container is shut down within `timeoutMs` and restarted on the target
   * node. The action completes when the Proxmox task succeeds. For an HA guest, the task succeeds as soon as HA accepts
   * the request, so the guest may not have moved yet.
   */
  | {
      readonly do: 'migrate-guest'
      readonly node: string
      readonly guest: string
      readonly target: string
      readonly timeoutMs: number
    }
  /**
   * Shuts a node down. The action completes when the command is accepted. The watchdog then uses probes and power
   * meters to detect when the node is off.
   */
  | { readonly do: 'shutdown-node'; readonly node: string; readonly host: string; readonly by: 'api' | 'ssh' }
  /** Starts a daemon of Proxmox if a new reading shows that it is still failed. The action completes with its task. */
  | { readonly do: 'start-service'; readonly node: string; readonly service: string; readonly isInCluster: boolean }
  /** Sends a Wake-on-LAN packet from another node. The action completes once the packet is sent. */
  | { readonly do: 'wake'; readonly node: string; readonly host: string }
  /** Requests an immediate run of a replication job. The action completes once Proxmox has queued the run. */
  | { readonly do: 'replicate'; readonly node: string; readonly job: string }

export type HaReleaseMethod =
  /**
   * Disarms HA for the whole cluster, which requires pve-ha-manager 5.1.3 or later. `mode` specifies how HA treats its
   * resources while it is disarmed. The default is `ignore`.
   */
  | { readonly method: 'disarm'; readonly mode?: 'freeze' | 'ignore' }
  /**
   * Sets each HA resource to `ignored`, and later restores its requested state. The local resource managers (LRMs) keep
   * their watchdogs open for another ten minutes after the resources are set to `ignored`.
   */
  | { readonly method: 'ignore'; readonly services: readonly HaRequestedState[] }

/** An HA resource and its requested state, such as `vm:100` and `started`. */
export type HaRequestedState = { readonly sid: string; readonly request: string }

export type CephFlag = 'pause' | 'nodown' | 'nobackfill' | 'norebalance' | 'norecover' | 'noout'

export type ClusterActionByKind<Kind extends ClusterAction['do']> = Extract<ClusterAction, { readonly do: Kind }>

/**
 * A cluster action that the power failure plan can use. The plan neither migrates nor repairs guests.
 */
export type PowerPlanClusterAction = Exclude<
  ClusterAction,
  ClusterActionByKind<'migrate-guest' | 'clear-backup-lock' | 'request-ha-state' | 'start-service'>
> & {
  readonly cluster: string
}

/**
 * A cluster action together with its stored ID. If there is no result after `limitMs`, the outcome is treated as
 * `unclear`.
 */
export type PlanAction = PowerPlanClusterAction & {
  readonly id: string
  readonly limitMs: number
  /** Selects the holds of an action that is not a step of the power failure plan. */
  readonly purpose?: `switch-${'recovery' | 'operator' | 'update' | 'ups'}`
}

/**
 * The result of an action. `failed` means that it definitely had no effect; `unclear` means that it may have had one,
 * or still may.
 */
export type ActionResult = {
  readonly outcome: 'done' | 'failed' | 'unclear'
  readonly code: string
  /** A message for the user, which never contains a secret. */
  readonly sentence: string
}

/** Describes an action in the imperative, such as `shut down pve2 through the API`. */
export function describeAction(action: ClusterAction & { readonly cluster: string }): string {
  switch (action.do) {
    case 'quiet-ha':
      return action.method === 'disarm'
        ? `disarm HA in cluster ${action.cluster}, so that no node fences itself`
        : `set ${formatList(action.services.map(({ sid }) => sid))} to ignored in cluster ${action.cluster}, so that HA releases the node watchdogs ten minutes later`
    case 'arm-ha':
      return `arm HA in cluster ${action.cluster} again`
    case 'ceph-flags':
      return `${action.set ? 'set' : 'clear'} Ceph's ${formatList(action.flags)} in cluster ${action.cluster}`
    case 'stop-guest':
      if (action.force === true) return `stop ${action.guest} on ${action.node} at once`
      return `shut down ${action.guest} on ${action.node}, and force it off after ${formatDurationText(action.timeoutMs)}`
    case 'start-guest':
      return `start ${action.guest} on ${action.node}`
    case 'clear-backup-lock':
      return `remove the stale backup lock of ${action.guest}`
    case 'request-ha-state':
      return `set ${action.guest} to ${action.state} in HA`
    case 'migrate-guest':
      return `migrate ${action.guest} from ${action.node} to ${action.target}`
    case 'shutdown-node':
      return `shut down ${action.host} through ${action.by === 'api' ? 'the API' : 'SSH'}`
    case 'start-service':
      return `start ${action.service} on ${action.node}`
    case 'wake':
      return `wake ${action.host} over the network`
    case 'replicate':
      return `run replication job ${action.job} on ${action.node} now`
  }
}

/**
 * Tracks a cluster action and its retries. Each feature stores this record as part of its own state, so the record is
 * persisted before the action is sent.
 */
export type ActionAttempt = {
  readonly attempts: number
  /** The ID of the action that is in flight, if any. Results of other actions are ignored. */
  readonly actionId?: string
  readonly askedAt?: Instant
  /** The deadline for the action's result. After it, the action is considered lost and may be retried. */
  readonly lostAt?: Instant
  /** Whether the last action was accepted. An accepted action is repeated only if it turns out to have no effect. */
  readonly taken?: boolean
  /** The earliest time of the next retry. */
  readonly nextAt?: Instant
  readonly lastError?: string
}
