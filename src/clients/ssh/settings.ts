/** The SSH settings for the nodes of one cluster. */
export type SshSettings = {
  /** The SSH user, which must be able to log in without a prompt. Modifying or updating a node requires root. */
  readonly user: string
  readonly port: number
  /** The absolute path of a private key that has no passphrase and is readable only by the watchdog. */
  readonly keyFile: string
  /**
   * The absolute path of the known hosts file in the state directory. New host keys are accepted, and changed host keys
   * are rejected.
   */
  readonly knownHostsFile: string
  /** The address of each node, keyed by name. */
  readonly addresses: Readonly<Record<string, string>>
}
