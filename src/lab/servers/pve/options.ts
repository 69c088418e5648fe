/** Maps paths to privileges, like `GET /access/permissions`. A grant on `/` applies to all paths below it. */
export type Grants = Readonly<Record<string, readonly string[]>>

export type ApiUser = { readonly password?: string; readonly grants: Grants }
/** An API token. Its ID has the form `user@realm!name`. `expire` is in Unix seconds, and 0 means never. */
export type ApiToken = { readonly secret: string; readonly grants: Grants; readonly expire?: number }

/** The privileges that the watchdog needs if all of its Proxmox features are enabled. */
export const ALL_PRIVILEGES = [
  'Datastore.Allocate',
  'Datastore.Audit',
  'Mapping.Audit',
  'SDN.Audit',
  'Sys.Audit',
  'Sys.Console',
  'Sys.Modify',
  'Sys.PowerMgmt',
  'Sys.Syslog',
  'VM.Audit',
  'VM.Config.HWType',
  'VM.GuestAgent.Audit',
  'VM.GuestAgent.Unrestricted',
  'VM.Migrate',
  'VM.Monitor',
  'VM.PowerMgmt',
  'VM.Replicate',
  'VM.Snapshot',
] as const

/** LAB ONLY: this token is public and works only with the emulator. */
export const LAB_API_TOKEN = { id: 'watchdog@pve!lab', secret: '1ab0ab1e-0000-4000-8000-1ab0ab1e0001' } as const
export const LAB_API_USER = { name: 'watchdog@pve', password: 'lab-only' } as const

export type PveOptions = {
  readonly tokens?: Readonly<Record<string, ApiToken>>
  readonly users?: Readonly<Record<string, ApiUser>>
  readonly delays?: Partial<PveDelays>
  /**
   * Gives each node its own certificate, signed by `LAB_CERTIFICATE` as the cluster's CA. By default all nodes present
   * `LAB_CERTIFICATE` itself, so a client can pin the same fingerprint for every node.
   */
  readonly hasPerNodeCertificates?: boolean
  /**
   * Custom certificates, such as those from ACME, keyed by host name. A node presents its custom certificate instead of
   * its default one. Each must be issued for `LAB_KEY`.
   */
  readonly customCertificates?: Readonly<Record<string, string>>
  /** Returns the wall-clock time at which the lab starts, in Unix milliseconds. The default is `Date.now`. */
  readonly getWallClockStartMs?: () => number
  /**
   * How many times faster the simulation runs than the nodes' clocks. The default is the lab's time scale, which makes
   * the nodes' clocks run at real speed.
   */
  readonly wallClockScale?: number
}

/** How long Proxmox takes to report each kind of failure, in milliseconds of real time. */
export type PveDelays = {
  /** The delay before a wrong password or token is rejected. */
  readonly loginFailureDelayMs: number
  /** The delay before HTTP 595 is returned when a request is proxied to an unreachable node. */
  readonly unreachableNodeDelayMs: number
  /** The delay before HTTP 596 is returned when a request is proxied to a node that accepts it and does not respond. */
  readonly proxyTimeoutMs: number
  /** The delay before a write fails on a node without quorum. It simulates waiting for the cluster file system lock. */
  readonly lockMs: number
}
export const DEFAULT_PVE_DELAYS: PveDelays = {
  loginFailureDelayMs: 3_000,
  unreachableNodeDelayMs: 3_000,
  proxyTimeoutMs: 30_000,
  lockMs: 10_000,
}

const FULL_GRANTS: Grants = { '/': ALL_PRIVILEGES }
export const LAB_TOKENS: Readonly<Record<string, ApiToken>> = {
  [LAB_API_TOKEN.id]: { secret: LAB_API_TOKEN.secret, grants: FULL_GRANTS },
}
export const LAB_USERS: Readonly<Record<string, ApiUser>> = {
  [LAB_API_USER.name]: { password: LAB_API_USER.password, grants: FULL_GRANTS },
}
