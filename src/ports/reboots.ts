import type { CodedFailure, Result } from '../core/result.ts'
import type { JudgedReboot } from './journal-tails.ts'

/** One reboot of a node: `boot` counts back from the newest, which is -1. */
export type KnownReboot = JudgedReboot & { readonly boot: number }

/** What is known of the reboots of one node, newest first; or why that is not available. */
export type RebootsAnswer = Result<
  {
    cluster: string
    node: string
    /** Ours, where it is one that we watch. */
    host?: string
    reboots: readonly KnownReboot[]
  },
  CodedFailure<'no-such-node' | 'no-such-boot' | 'unavailable'>
>
