import type { CodedFailure, Result } from '../core/result.ts'
import type { RebootRecord } from './journal-tails.ts'

/** One reboot of a node. `boot` is a negative index: -1 is the newest reboot, -2 is the previous one, and so on. */
export type IndexedReboot = RebootRecord & { readonly boot: number }

/** The known reboots of one node, newest first, or the reason why they are unavailable. */
export type RebootListResult = Result<
  {
    cluster: string
    node: string
    /** The configured host name, if the node is a monitored host. */
    host?: string
    reboots: readonly IndexedReboot[]
  },
  CodedFailure<'no-such-node' | 'no-such-boot' | 'unavailable'>
>
