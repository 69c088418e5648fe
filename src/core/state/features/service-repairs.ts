import type { Instant } from '../../time.ts'
import type { ActionAttempt, ClusterActionByKind } from './cluster-actions.ts'

/** A daemon of Proxmox that has failed, and that the API can start. */
export type FailedService = Omit<ClusterActionByKind<'start-service'>, 'do'>

/** The starts of one service on one node. The row is removed a day after the last one. */
export type ServiceRepair = {
  readonly cluster: string
  readonly node: string
  readonly service: string
  readonly attempt: ActionAttempt
  /** The times of the recent attempts, whether or not they succeeded. */
  readonly startTimes: readonly Instant[]
  /** When dry-run mode reported that it held a start back. */
  readonly wouldStartAt?: Instant
}
