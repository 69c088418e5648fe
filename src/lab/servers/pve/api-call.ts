import type { Cluster, ClusterNode, ProxmoxVersion, World } from '../../world/index.ts'
import type { TokenPolicy } from './access-control.ts'
import type { Caller } from './auth.ts'
import type { PveFaults } from './faults.ts'
import type { NodeWallClock } from './node-wall-clock.ts'
import type { PveDelays } from './options.ts'
import type { ApiParameters } from './parameters.ts'

/** The context of one API request. */
export type ApiCall = {
  readonly world: World
  readonly cluster: Cluster
  /** The node that handles the request, which differs from the receiving node if the request was proxied. */
  readonly node: ClusterNode
  readonly wallClock: NodeWallClock
  readonly version: ProxmoxVersion
  readonly parameters: ApiParameters
  readonly caller: Caller
  readonly delays: PveDelays
  readonly faults: PveFaults
  readonly tokenPolicy?: TokenPolicy
  /** The node's certificates, in PEM form. */
  readonly certificates?: { readonly builtIn: string; readonly custom?: string }
}

/** A route handler. It returns the `data` field of the response, or throws to send an error response. */
export type RouteHandler = (call: ApiCall) => unknown

/** A handler result with additional top-level fields next to `data`. */
export class ResultWithExtraFields {
  readonly data: unknown
  readonly fields: Readonly<Record<string, unknown>>

  constructor(data: unknown, fields: Readonly<Record<string, unknown>>) {
    this.data = data
    this.fields = fields
  }
}

/**
 * A handler result with a callback that runs after the response is sent. This lets a node respond before it shuts down.
 */
export class ResultWithCallback {
  readonly data: unknown
  readonly run: () => void

  constructor(data: unknown, run: () => void) {
    this.data = data
    this.run = run
  }
}

/** Reports whether the node runs Proxmox VE 9. Earlier versions lack some fields and routes. */
export function isVersion9(call: ApiCall): boolean {
  return call.version.startsWith('9')
}
