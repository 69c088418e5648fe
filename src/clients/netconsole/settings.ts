export type NetconsoleSettings = {
  /** The address to listen on. `0.0.0.0` and `::` mean all addresses. */
  readonly listen: string
  /** The UDP port. 0 picks a free one. */
  readonly port: number
  /** The hosts whose messages are accepted. */
  readonly hosts: readonly KnownHost[]
}

/** A host that may send messages. `address` is an IP address or a host name. */
export type KnownHost = { readonly name: string; readonly address: string }

/** A formatted kernel log line, such as `[ 28.773688] softdog: Initiating system reboot`. */
export type NetconsoleLine = {
  /** The arrival time on the watchdog's wall clock. */
  readonly atMs: number
  readonly text: string
}

export type NetconsoleStats = {
  readonly hosts: Readonly<
    Record<string, { readonly lines: number; readonly dropped: number; readonly lastAtMs?: number }>
  >
  /** The number of datagrams from addresses that belong to no configured host. */
  readonly unknownSenderCount: number
  /** The last few source addresses that belong to no configured host. */
  readonly unknownSenders: readonly string[]
}
