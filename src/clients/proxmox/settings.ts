import type { Revealable } from '../../config/secret.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'

export type ProxmoxEndpoint = {
  /**
   * The URL of a single node, such as `https://10.0.0.1:8006`. It must not point to a load balancer or any other
   * address shared by several nodes.
   */
  readonly url: string
  /** The expected node name. If a different node responds, the mismatch is reported and that node's data is ignored. */
  readonly node?: string
  /** Overrides the TLS settings of the cluster. */
  readonly tls?: TlsSettings
}

export type ProxmoxAuth =
  /**
   * `id` has the form `user@realm!name`. `secret` is either the bare token secret or the full string
   * `user@realm!name=secret`.
   */
  | { readonly kind: 'token'; readonly id: string; readonly secret: Revealable }
  /** `username` has the form `user@realm`. This method does not work for a user with two-factor authentication. */
  | { readonly kind: 'ticket'; readonly username: string; readonly password: Revealable }

/**
 * The settings of one Proxmox cluster. A node without an endpoint is read only in part, through another node. The
 * client's `endpoints()` method lists all cluster members.
 */
export type ProxmoxSettings = {
  /** The cluster's name in the configuration. Hosts refer to the cluster by this name. */
  readonly cluster: string
  readonly endpoints: readonly ProxmoxEndpoint[]
  readonly auth: ProxmoxAuth
  /**
   * The CA or fingerprint to trust. The default is the system's CAs, which reject Proxmox's self-signed certificates.
   */
  readonly tls?: TlsSettings
  /** The poll interval for data that changes quickly. */
  readonly pollMs: number
  /** The timeout for one call, from its start to the last byte of the response. */
  readonly timeoutMs: number
}
