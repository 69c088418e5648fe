import { type Clue, cluesIn, last } from './clues.ts'
import type { ClueKind } from './patterns.ts'

/** What the journal of a living node says that is about to happen to it. */
export type LiveSigns = {
  /** Its watchdog will reset it unless HA feeds it again. */
  readonly fence?: FenceSign
  /** HA was seen to be healthy again after the last such sign. */
  readonly fenceOver?: true
  /** watchdog-mux was restarted: whatever the one before it had begun is over. */
  readonly muxRestarted?: true
  /** It is being stopped cleanly. */
  readonly stop?: { readonly kind: 'rebooting' | 'shut-down'; readonly line: string }
}

export type FenceSign = {
  readonly sentence: string
  readonly line: string
  /** Only where the LRM holds a watchdog: an idle one has nothing that could expire. */
  readonly ofActiveLrm?: true
  /** Nothing that HA does stops it any more. */
  readonly isCertain?: true
}

/** The device is no longer fed, whoever comes back (pve-ha-manager, src/watchdog-mux.c, `update_watchdog`). */
const CERTAIN: readonly ClueKind[] = ['mux-expired', 'mux-client-died', 'mux-exit-active']
const MUX_RESTART: readonly ClueKind[] = ['mux-started', 'mux-exit-clean']

/** Reads the lines that came since the journal was last looked at, a minute ago at most. */
export function liveSigns(node: string, lines: readonly string[]): LiveSigns {
  const clues = cluesIn(lines)
  const stop = stopOf(clues)
  const restart = last(clues, ...MUX_RESTART)
  const certain = after(last(clues, ...CERTAIN), restart)
  const healthy = last(clues.filter(isOfLrm), 'ha-active', 'ha-closed', 'lock-back', 'mux-averted') ?? restart
  const danger = certain ?? after(after(last(clues, 'mux-warned', 'lock-lost'), healthy), restart)
  return {
    ...(danger === undefined ? {} : { fence: signOf(node, danger) }),
    ...(danger === undefined && healthy !== undefined ? { fenceOver: true as const } : {}),
    ...(restart === undefined ? {} : { muxRestarted: true as const }),
    stop,
  }
}

/** What was said before `end` is over with it. */
function after(clue: Clue | undefined, end: Clue | undefined): Clue | undefined {
  return clue !== undefined && end !== undefined && end.index > clue.index ? undefined : clue
}

/** That the CRM opens or closes a watchdog of its own says nothing of the LRM's. */
function isOfLrm({ line }: Clue): boolean {
  return line.identifier !== 'pve-ha-crm'
}

function signOf(node: string, danger: Clue): FenceSign {
  return {
    sentence: fenceSentence(node, danger),
    line: danger.line.text,
    ...(danger.kind === 'lock-lost' ? { ofActiveLrm: true as const } : {}),
    ...(CERTAIN.includes(danger.kind) ? { isCertain: true as const } : {}),
  }
}

/** Times: a client has 60 s, is warned of after 50 s, and the device fires 10 s after the last write to it. */
function fenceSentence(node: string, { kind }: Clue): string {
  switch (kind) {
    case 'lock-lost':
      return `${node}: HA has lost its lock. Unless it regains the lock, the node resets itself in about a minute.`
    case 'mux-warned':
      return `${node}: HA has not fed the watchdog for 50 s. Unless it resumes, the node resets itself in about 20 s.`
    default:
      return `${node}: watchdog-mux has stopped feeding the watchdog device. The node will reset within seconds.`
  }
}

function stopOf(clues: readonly Clue[]): LiveSigns['stop'] {
  // What systemd says goes before what the LRM makes of it: with some policies a reboot is a plain stop for it.
  const system = last(clues, 'rebooting', 'powering-off')
  if (system !== undefined) {
    return { kind: system.kind === 'rebooting' ? 'rebooting' : 'shut-down', line: system.line.text }
  }
  const lrm = last(clues, 'lrm-reboots', 'lrm-shuts-down', 'shutdown-asked')
  if (lrm === undefined) return undefined
  // Where it is not reported which: a node that somebody may have switched off is left alone.
  return { kind: lrm.kind === 'lrm-reboots' ? 'rebooting' : 'shut-down', line: lrm.line.text }
}
