import type { CodedFailure, Result } from '../../core/result.ts'
import type { ClusterAction } from './cluster/cluster-actions.ts'
import type { OutletAddress } from './spec.ts'

type HostActionVariants =
  /** The kernel hangs. The host still draws power but does not respond. */
  | { readonly kind: 'hang'; readonly host: string }
  /** User space hangs, while the kernel still responds. */
  | { readonly kind: 'wedge'; readonly host: string }
  /** The kernel panics. With `rebootsAfterMs` the host restarts itself, as with a watchdog timer or kernel.panic. */
  | { readonly kind: 'panic'; readonly host: string; readonly rebootsAfterMs?: number }
  | { readonly kind: 'cut-net'; readonly host: string }
  /**
   * Clears the host's faults. The network is restored, future boots succeed, and a hung kernel or user space resumes.
   */
  | { readonly kind: 'heal'; readonly host: string }
  | { readonly kind: 'shutdown'; readonly host: string }
  | { readonly kind: 'reboot'; readonly host: string }
  | { readonly kind: 'press-power-button'; readonly host: string }
  /** Holds the power button for five seconds, which forces the host into standby without a shutdown. */
  | { readonly kind: 'hold-power-button'; readonly host: string }
  /** Makes the host hang during each of its next `bootCount` boots. */
  | { readonly kind: 'break-boot'; readonly host: string; readonly bootCount: number }
  | { readonly kind: 'set-boot-time'; readonly host: string; readonly bootMs: number }
  /** Sets the power, in watts, that the running host draws in addition to its idle power. */
  | { readonly kind: 'set-load'; readonly host: string; readonly watts: number; readonly forMs?: number }
  /** Toggles the firmware setting that keeps the host off when power returns. */
  | { readonly kind: 'stay-off'; readonly host: string }
  /** Swaps the host's power cables with those of a neighbouring host. Neither host loses power. */
  | { readonly kind: 'swap-plug'; readonly host: string }
  /** Moves the host's power cables to other outlets. */
  | { readonly kind: 'replug'; readonly host: string; readonly supplies: readonly OutletAddress[] }

type StripActionVariants =
  | { readonly kind: 'person-switches'; readonly strip: string; readonly outlet: number; readonly on: boolean }
  | { readonly kind: 'rename-outlet'; readonly strip: string; readonly outlet: number; readonly alias: string }
  /** Disconnects or reconnects the strip's network. The relays keep their state. */
  | { readonly kind: 'strip-offline' | 'strip-online'; readonly strip: string }
  /** Restarts the strip, which loses its timers and sessions. `outlets` is the state of the relays afterwards. */
  | { readonly kind: 'strip-reboot'; readonly strip: string; readonly outlets: 'on' | 'off' | 'last' }
  /** Sets whether the firmware supports countdown timers. Removing support also cancels all running timers. */
  | { readonly kind: 'set-timers'; readonly strip: string; readonly supported: boolean }
  /**
   * Simulates a different device taking over the power strip's address. To model the worst case, the new device's
   * relays still power the same hosts.
   */
  | { readonly kind: 'swap-identity'; readonly strip: string; readonly deviceId: string }

type UpsActionVariants =
  | { readonly kind: 'set-battery'; readonly ups: string; readonly percent: number }
  /**
   * `ups-silent`, `ups-stale` and `ups-driver-gone` inject upsd faults. `ups-heard` simulates a restart of upsd, which
   * clears all faults and the forced shutdown flag.
   */
  | { readonly kind: 'ups-silent' | 'ups-stale' | 'ups-driver-gone' | 'ups-heard'; readonly ups: string }
  | { readonly kind: 'ups-fsd'; readonly ups: string }
  /**
   * Overrides the variables that the NUT driver reports, until the `ups-heard` action resets them. An empty string is a
   * valid value.
   */
  | { readonly kind: 'ups-says'; readonly ups: string; readonly variables: Readonly<Record<string, string>> }
  /** Cuts or restores mains power to one UPS by switching its circuit breaker. The rest of the site is not affected. */
  | { readonly kind: 'ups-mains-off' | 'ups-mains-on'; readonly ups: string }
  | { readonly kind: 'ups-command'; readonly ups: string; readonly command: UpsCommand }

/** The instant commands that the UPS supports. */
export const UPS_COMMANDS = [
  'beeper.toggle',
  'load.off',
  'load.on',
  'test.battery.start.quick',
  'test.battery.stop',
] as const
export type UpsCommand = (typeof UPS_COMMANDS)[number]

type SiteActionVariants = {
  readonly kind: 'gateway-down' | 'gateway-up' | 'isolate-watcher' | 'rejoin-watcher' | 'mains-off' | 'mains-on'
}

/** A command that changes the simulated world, such as hanging a host. Actions are plain data. */
export type Action = HostActionVariants | StripActionVariants | UpsActionVariants | SiteActionVariants | ClusterAction
export type HostAction = HostActionVariants
export type StripAction = StripActionVariants
export type UpsAction = UpsActionVariants
export type SiteAction = SiteActionVariants

export type ActionErrorCode =
  | 'no-such-host'
  | 'no-such-strip'
  | 'no-such-outlet'
  | 'no-such-ups'
  | 'no-such-cluster'
  | 'no-such-guest'
  | 'no-such-storage'
  | 'not-possible-now'

/** The result of an action. `sentence` describes what happened, or why the action was refused. */
export type LabActionResult = Result<{ sentence: string }, CodedFailure<ActionErrorCode>>

export const actionSucceeded = (sentence: string): LabActionResult => ({ ok: true, sentence })
export const actionRefused = (code: ActionErrorCode, sentence: string): LabActionResult => ({
  ok: false,
  code,
  sentence,
})
