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
  /**
   * What the configuration says about forced commands, keyed by name. The default is `no`, because a Proxmox node needs
   * a shell. A server that reports a forced command outranks this.
   */
  readonly forcedCommands?: Readonly<Record<string, ForcedCommand>>
}

/** Whether the server runs a fixed command, such as `poweroff`, for every session instead of the requested one. */
export type ForcedCommand = 'yes' | 'no' | 'unknown'

/** Translates the setting `forcedCommand` of a host with its own SSH settings. */
export function toForcedCommand(setting: boolean | undefined): ForcedCommand {
  if (setting === undefined) return 'unknown'
  return setting ? 'yes' : 'no'
}
