import type { Instant } from '../../time.ts'

/** A ping or a web request to which a guest has recently responded. A further reply shows that its node lives. */
export type Witness = {
  /** The guest's ID in Proxmox, such as `lxc/105`. */
  readonly guest: string
  /** The guest's name for people, such as `jellyfin (105)`. */
  readonly title: string
  readonly address: string
  /** Without it, the address is pinged. */
  readonly web?: { readonly protocol: 'http' | 'https'; readonly port: number; readonly path: string }
}

/** The witnesses of one node. They are stored, because a node that is out of reach cannot list its guests. */
export type NodeWitnesses = {
  readonly node: string
  readonly list: readonly Witness[]
  /** When they were last known to respond. It is renewed only once a day, to spare the disk. */
  readonly confirmedAt: Instant
}

/** The latest reply of a guest while its node is silent. */
export type GuestReply = {
  readonly title: string
  /** The number of rounds since then in which no guest has replied. */
  readonly missedRounds: number
}
