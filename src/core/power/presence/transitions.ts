import type { PresenceState } from '../../state/features/presence.ts'
import type { SignName } from './signs.ts'

/** The states that a host's stored record can show. The other two follow only from current evidence. */
export type RecordedState = Exclude<PresenceState, 'failed' | 'unknown'>

export type Transition = {
  readonly from: readonly RecordedState[]
  readonly on: SignName
  readonly to: PresenceState
}

const ANY: readonly RecordedState[] = ['running', 'stopping', 'off', 'starting']

/**
 * The transitions of a host. The first row that applies wins, so their order is the rank of the evidence. If none
 * applies, the state is `unknown`. signs.ts defines the evidence in the column `on`.
 */
export const TRANSITIONS: readonly Transition[] = [
  // What the watchdog did itself, and what a working host says.
  { from: ANY, on: 'seen-off', to: 'off' },
  { from: ANY, on: 'shutdown-ordered', to: 'stopping' },
  { from: ANY, on: 'replies', to: 'running' },
  { from: ANY, on: 'outlet-off', to: 'off' },
  // A host that is on its way has until its deadline.
  { from: ['starting'], on: 'reboot', to: 'starting' },
  { from: ['starting'], on: 'power-on', to: 'starting' },
  { from: ['stopping'], on: 'kernel-only', to: 'stopping' },
  { from: ['running', 'off', 'starting'], on: 'kernel-only', to: 'starting' },
  { from: ANY, on: 'start-ordered', to: 'starting' },
  // A kernel or a meter shows whether a host is off, whatever it has announced.
  { from: ANY, on: 'spare-failed', to: 'failed' },
  { from: ANY, on: 'wedged', to: 'failed' },
  { from: ['off', 'starting'], on: 'standby', to: 'off' },
  { from: ['stopping'], on: 'reboot-overdue', to: 'failed' },
  { from: ['stopping'], on: 'shutdown-overdue', to: 'failed' },
  { from: ['starting'], on: 'start-overdue', to: 'failed' },
  // Otherwise an announced shutdown stands.
  { from: ['stopping'], on: 'shutdown-begun', to: 'stopping' },
  { from: ['stopping', 'off', 'starting'], on: 'shutdown', to: 'off' },
  // Silence is a failure only if nothing else explains it.
  { from: ANY, on: 'seen-by-peers', to: 'running' },
  { from: ANY, on: 'runs-watchdog', to: 'running' },
  { from: ANY, on: 'probes-broken', to: 'unknown' },
  { from: ANY, on: 'may-be-off', to: 'off' },
  { from: ANY, on: 'network-in-doubt', to: 'unknown' },
  { from: ANY, on: 'power-returned', to: 'starting' },
  { from: ANY, on: 'silence-unwatched', to: 'unknown' },
  { from: ANY, on: 'no-reply', to: 'failed' },
  { from: ANY, on: 'replied-recently', to: 'running' },
]
