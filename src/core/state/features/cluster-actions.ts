import { list, spell } from '../../phrase.ts'
import type { At } from '../../time.ts'

/**
 * Everything that can be done to a Proxmox cluster. Each action is safe to repeat, so one whose result was lost is sent
 * again. Guests are named like `qemu/100`; `host` is the name of a node in the configuration.
 */
export type ClusterAction =
  /** Makes HA release the watchdogs of the nodes. Done when verified. */
  | ({ readonly do: 'quiet-ha' } & HaWay)
  /** Undoes `quiet-ha` of the same way. Done when verified. */
  | ({ readonly do: 'arm-ha' } & HaWay)
  /** Sets or clears these flags, in this order. */
  | { readonly do: 'ceph-flags'; readonly set: boolean; readonly flags: readonly CephFlag[] }
  /** A clean shutdown, and a hard stop after `timeoutMs`; with `force` at once. Done when it is seen stopped. */
  | {
      readonly do: 'stop-guest'
      readonly node: string
      readonly guest: string
      readonly timeoutMs: number
      readonly force?: boolean
    }
  /** Done when it is seen running, or its task has succeeded. */
  | { readonly do: 'start-guest'; readonly node: string; readonly guest: string }
  /**
   * A VM moves live; a container is restarted, and has `timeoutMs` to shut down. Done when its task has succeeded, which
   * for a guest of HA only means that HA was asked.
   */
  | {
      readonly do: 'migrate-guest'
      readonly node: string
      readonly guest: string
      readonly target: string
      readonly timeoutMs: number
    }
  /** Done when the order was accepted; probes and meters show that it is off. */
  | { readonly do: 'shutdown-node'; readonly node: string; readonly host: string; readonly by: 'api' | 'ssh' }
  /** Wake-on-LAN from another node, and from the watchdog too where `mac` is known. Done when sent. */
  | { readonly do: 'wake'; readonly node: string; readonly host: string; readonly mac?: string }
  /** Runs a replication job ahead of its schedule. Done when it is scheduled. */
  | { readonly do: 'replicate'; readonly node: string; readonly job: string }

export type HaWay =
  /** HA as a whole, from pve-ha-manager 5.1.3 on. `mode`: what becomes of its resources meanwhile, by default `ignore`. */
  | { readonly way: 'disarm'; readonly mode?: 'freeze' | 'ignore' }
  /** Each service is set to `ignored`, and later back to its request. LRMs hold their watchdogs for ten more minutes. */
  | { readonly way: 'ignore'; readonly services: readonly HaRequestedState[] }

/** An HA resource and its requested state, such as `vm:100` and `started`. */
export type HaRequestedState = { readonly sid: string; readonly request: string }

export type CephFlag = 'pause' | 'nodown' | 'nobackfill' | 'norebalance' | 'norecover' | 'noout'

export type ActionOf<Kind extends ClusterAction['do']> = Extract<ClusterAction, { readonly do: Kind }>

/** The plan for power failures migrates nothing. */
export type AddressedAction = Exclude<ClusterAction, ActionOf<'migrate-guest'>> & { readonly cluster: string }

/** An action as a plan sends it, once its id is on disk. After `limitMs` its result counts as unclear. */
export type PlanAction = AddressedAction & { readonly id: string; readonly limitMs: number }

/** `failed`: certain that it was not done. `unclear`: it may have been, or may still come. */
export type ActionResult = {
  readonly outcome: 'done' | 'failed' | 'unclear'
  readonly code: string
  /** For people, without secrets. */
  readonly sentence: string
}

/** In the imperative: `shut down pve2 through the API`. */
export function describeAction(action: ClusterAction & { readonly cluster: string }): string {
  switch (action.do) {
    case 'quiet-ha':
      return action.way === 'disarm'
        ? `disarm HA in cluster ${action.cluster}, so that no node fences itself`
        : `set ${list(action.services.map(({ sid }) => sid))} to ignored in cluster ${action.cluster}, so that HA releases the node watchdogs ten minutes later`
    case 'arm-ha':
      return `arm HA in cluster ${action.cluster} again`
    case 'ceph-flags':
      return `${action.set ? 'set' : 'clear'} Ceph's ${list(action.flags)} in cluster ${action.cluster}`
    case 'stop-guest':
      if (action.force === true) return `stop ${action.guest} on ${action.node} at once`
      return `shut down ${action.guest} on ${action.node}, and force it off after ${spell(action.timeoutMs)}`
    case 'start-guest':
      return `start ${action.guest} on ${action.node}`
    case 'migrate-guest':
      return `migrate ${action.guest} from ${action.node} to ${action.target}`
    case 'shutdown-node':
      return `shut down ${action.host} through ${action.by === 'api' ? 'the API' : 'SSH'}`
    case 'wake':
      return `wake ${action.host} over the network`
    case 'replicate':
      return `run replication job ${action.job} on ${action.node} now`
  }
}

/**
 * The stored record of an action and its retries. Its owner keeps it in its own row, so it is committed before the action
 * is sent. The names of the fields were released.
 */
export type Attempt = {
  readonly attempts: number
  /** The ID of the action that is in flight, if any. Results of other actions are ignored. */
  readonly errand?: string
  readonly askedAt?: At
  /** An action that has no result by this time counts as lost. */
  readonly lostAt?: At
  /** The last action was accepted. It is repeated only if it has no effect. */
  readonly taken?: boolean
  /** The earliest time of the next retry. */
  readonly nextAt?: At
  readonly lastError?: string
}
