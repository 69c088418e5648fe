import type { Diagnosis } from '../core/guests/diagnosis.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type {
  GuestInspection,
  GuestRecord,
  GuestSystem,
  WatchdogAction,
  WatchdogDevice,
} from '../core/state/features/guests.ts'

/**
 * Identifies a guest by name, by VMID or by an ID such as `qemu/100`. `cluster` is needed only if guests in several
 * clusters match.
 */
export type GuestSelector = { readonly guest: string; readonly cluster?: string }
export type GuestCommandRequest = GuestSelector & { readonly by: string }

export type GuestWatchdogResult<T> = Result<{ value: T }, CodedFailure<'no-such-target' | 'refused' | 'unavailable'>>

export type GuestWatchdogStatus = Diagnosis & {
  readonly cluster: string
  readonly guest: string
  readonly name: string
  readonly node: string
  readonly device?: WatchdogDevice
  readonly pending?: { readonly device?: WatchdogDevice; readonly sentence: string }
  readonly inside?: GuestInspection
  readonly trouble?: string
  readonly system?: GuestSystem
  readonly resets: GuestRecord['counts']
  /** The reason why the VM's watchdog cannot be tested right now. Undefined if it can. */
  readonly untestable?: string
}

export type GuestWatchdogTest = { readonly state: 'running' | 'passed' | 'failed'; readonly sentence: string }

export type GuestResetCounts = {
  readonly cluster: string
  readonly guest: string
  readonly counts: GuestRecord['counts']
}

/** Manages the watchdog devices of VMs. No method throws. */
export interface GuestWatchdogs {
  resets(): readonly GuestResetCounts[]
  /** Fetches the current status of the VM's watchdog. The call takes several seconds. */
  status(name: GuestSelector): Promise<GuestWatchdogResult<GuestWatchdogStatus>>
  enable(
    order: GuestCommandRequest & { readonly action?: WatchdogAction; readonly inside: boolean },
  ): Promise<GuestWatchdogResult<GuestWatchdogStatus>>
  disable(order: GuestCommandRequest): Promise<GuestWatchdogResult<GuestWatchdogStatus>>
  /**
   * Tests the VM's watchdog by making the guest hang, and resolves once the guest is hung. `confirm` must be the
   * guest's name.
   */
  test(order: GuestCommandRequest & { readonly confirm: string }): Promise<GuestWatchdogResult<GuestWatchdogTest>>
  getLastHangTest(name: GuestSelector): GuestWatchdogResult<GuestWatchdogTest>
}
