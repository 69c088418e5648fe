import { list, spell } from '../phrase.ts'

/**
 * What the plan for a power failure asks of the world, once its row is on disk. Everything here may be asked twice, and
 * is: an answer that was lost is asked for again.
 */
export type PlanAction = {
  readonly id: string
  /** The longest that it may take; then it counts as unclear. */
  readonly limitMs: number
} & ActionWork

export type ActionWork =
  /**
   * HA lets go of every watchdog (`disarm`, from pve-ha-manager 5.1.3 on), or these services are `ignored` and out of its
   * hands: LRMs hold on for ten minutes more. Done when verified.
   */
  | {
      readonly do: 'quiet-ha'
      readonly cluster: string
      readonly way: 'disarm' | 'ignore'
      readonly services: readonly HaRequestedState[]
    }
  /** HA as it was: armed, or each service with its former request. Done when verified. */
  | {
      readonly do: 'arm-ha'
      readonly cluster: string
      readonly way: 'disarm' | 'ignore'
      readonly services: readonly HaRequestedState[]
    }
  /** Sets these flags of Ceph, or takes them off, in this order. */
  | {
      readonly do: 'ceph-flags'
      readonly cluster: string
      readonly set: boolean
      readonly flags: readonly CephFlag[]
    }
  /** A clean shutdown, and a hard stop after `timeoutMs`; with `force` at once. Done when it is seen stopped. */
  | {
      readonly do: 'stop-guest'
      readonly cluster: string
      readonly node: string
      readonly guest: string
      readonly timeoutMs: number
      readonly force?: boolean
    }
  /** Done when it is seen running. */
  | { readonly do: 'start-guest'; readonly cluster: string; readonly node: string; readonly guest: string }
  /** Done when the order was taken; that it is off is seen by probes and watts. */
  | {
      readonly do: 'shutdown-node'
      readonly cluster: string
      readonly node: string
      readonly host: string
      readonly by: 'api' | 'ssh'
    }
  /** By a living node of the cluster, and by a magic packet of ours where `mac` is known. Done when sent. */
  | {
      readonly do: 'wake'
      readonly cluster: string
      readonly node: string
      readonly host: string
      readonly mac?: string
    }
  /** A replication job runs now rather than by its schedule. Done when it is scheduled. */
  | { readonly do: 'replicate'; readonly cluster: string; readonly node: string; readonly job: string }

/** What earlier versions set before a node went, in the order in which they are taken off: `pause` stops all I/O. */
export const OLD_CEPH_FLAGS = ['pause', 'nodown', 'nobackfill', 'norebalance', 'norecover', 'noout'] as const
export type CephFlag = (typeof OLD_CEPH_FLAGS)[number]

/** A resource of HA and what was asked of it, such as `vm:100` and `started`. */
export type HaRequestedState = { readonly sid: string; readonly request: string }

/** `failed`: certain that it was not done. `unclear`: it may have been, or may still come. */
export type ActionResult = {
  readonly outcome: 'done' | 'failed' | 'unclear'
  readonly code: string
  /** For people, without secrets. */
  readonly sentence: string
}

/** What is asked, as something to do: `shut down pve2 by its API`. */
export function describeAction(work: ActionWork): string {
  switch (work.do) {
    case 'quiet-ha':
      return work.way === 'disarm'
        ? `disarm HA of ${work.cluster}, so that no node fences itself`
        : `let HA of ${work.cluster} ignore ${list(work.services.map(({ sid }) => sid))}, so that its nodes let go of their watchdogs ten minutes later`
    case 'arm-ha':
      return `arm HA of ${work.cluster} again`
    case 'ceph-flags':
      return `${work.set ? 'set' : 'clear'} ${list(work.flags)} of Ceph in ${work.cluster}`
    case 'stop-guest':
      if (work.force === true) return `stop ${work.guest} on ${work.node} at once`
      return `shut down ${work.guest} on ${work.node}, and stop it after ${spell(work.timeoutMs)}`
    case 'start-guest':
      return `start ${work.guest} on ${work.node}`
    case 'shutdown-node':
      return `shut down ${work.host} by ${work.by === 'api' ? 'its API' : 'SSH'}`
    case 'wake':
      return `wake ${work.host} over the network`
    case 'replicate':
      return `run replication job ${work.job} on ${work.node} now`
  }
}
