import type { Guest } from '../../../../../src/lab/world/index.ts'
import { MINUTE_MS } from '../../site.ts'
import type { Choice } from '../choices.ts'
import type { Chronicle } from '../chronicle.ts'
import type { Screens } from './screens.ts'

/** The owner keeps the duration that a dialog proposes. */
export const PROPOSED_DURATION_MS = 60 * MINUTE_MS

/** What a button stands under. */
export type Target = {
  /** The nodes and guests that its row names, or the guest or node of its screen. */
  readonly names: readonly string[]
  /** The guests among them, or all guests if it names none. */
  readonly guests: readonly Guest[]
  /** The port, if the button is a choice about one application. */
  readonly port: number | undefined
}

export type Control = {
  readonly label: RegExp
  /** The control that takes it back. */
  readonly undo?: string
  /** A problem that it is pressed on must then have this mark. */
  readonly mark?: RegExp
  /** Tells the judge what the owner has chosen. */
  readonly teach?: (chronicle: Chronicle, target: Target, nowMs: number, shown: Screens) => void
}

const choose =
  (change: Partial<Choice>): Control['teach'] =>
  ({ choices }, { guests, port }) => {
    for (const guest of guests) if (port !== undefined) choices.choose(guest, port, change)
  }

/** The button leaves out what is down or is not being probed, as during a maintenance. */
const letUndecidedRing: Control['teach'] = ({ choices }, { guests }, _nowMs, shown) => {
  for (const guest of guests)
    for (const { port } of guest.applications) {
      const { rings, isWatched } = choices.of(guest, port)
      const { state = '' } = shown.applications.get(`port ${port} of ${guest.name}`) ?? {}
      const isOffered = ['up', 'failing', 'off'].includes(state)
      if (rings === undefined && isWatched && isOffered) choices.choose(guest, port, { rings: true })
    }
}

const hush =
  (kind: string): Control['teach'] =>
  ({ choices }, { names }) =>
    choices.hush({ kind, names })

const endHush =
  (kind: string): Control['teach'] =>
  ({ choices }, { names }) =>
    choices.endHush({ kind, names })

/** The buttons that the owner presses if the page shows them. Those that switch or update a host are left out. */
export const CONTROLS: Readonly<Record<string, Control>> = {
  'Let it ring': { label: /^Let it ring$/, undo: 'Only warn', teach: choose({ rings: true }) },
  'Only warn': { label: /^Only warn$/, undo: 'Let it ring', teach: choose({ rings: false }) },
  'Stop watching': { label: /^Stop watching$/, undo: 'Watch again', teach: choose({ isWatched: false }) },
  'Watch again': { label: /^Watch again$/, undo: 'Stop watching', teach: choose({ isWatched: true }) },
  'Mark as essential': { label: /^Mark as essential$/, undo: 'Mark as not essential' },
  'Mark as not essential': { label: /^Mark as not essential$/, undo: 'Mark as essential' },
  'May be off': { label: /^May be off for an hour$/, undo: 'May not be off', teach: choose({ mayBeOff: true }) },
  'May not be off': { label: /^May be off for six minutes$/, undo: 'May be off', teach: choose({ mayBeOff: false }) },
  'Let them ring': { label: /^Let them ring$/, teach: letUndecidedRing },
  'Allow restarts': {
    label: /^Allow restarts$/,
    undo: 'Turn off restarts',
    teach: ({ choices }, { names: [name = ''] }) => choices.restartable.add(name),
  },
  'Turn off restarts': {
    label: /^Turn off restarts$/,
    undo: 'Allow restarts',
    teach: ({ choices }, { names: [name = ''] }) => choices.restartable.delete(name),
  },
  'Restart guest': {
    label: /^Restart guest$/,
    teach: (chronicle, { guests: [guest] }) => guest && chronicle.guests.notePress(guest),
  },
  'Cancel the restart': { label: /cancel the restart/i, teach: hush('acknowledgement') },
  Acknowledge: { label: /^Acknowledge$/, undo: 'Unacknowledge', mark: /acknowledged/, teach: hush('acknowledgement') },
  Unacknowledge: { label: /^Unacknowledge|acknowledge?ment$/i, teach: endHush('acknowledgement') },
  Silence: { label: /^Silence$/, undo: 'End silence', mark: /silenced/, teach: hush('silence') },
  'End silence': { label: /^End silence$/, teach: endHush('silence') },
  Ignore: { label: /^Ignore\b/, undo: 'Stop ignoring', teach: hush('ignore') },
  'Accept risk': { label: /^Accept risk$/, undo: 'Stop ignoring' },
  'Stop ignoring': { label: /^Stop ignoring$/, teach: endHush('ignore') },
  Mute: { label: /^Mute$/, undo: 'Unmute', teach: hush('mute') },
  Unmute: { label: /^Unmute$/, teach: endHush('mute') },
  Pause: {
    label: /^Pause$/,
    undo: 'Resume',
    teach: (chronicle, _target, nowMs) => (chronicle.pausedUntilMs = nowMs + PROPOSED_DURATION_MS),
  },
  Resume: { label: /^Resume$/, teach: (chronicle) => (chronicle.pausedUntilMs = 0) },
  'Start maintenance': {
    label: /^Start maintenance$/,
    undo: 'End maintenance',
    teach: ({ maintenanceUntilMs }, { names: [node = ''] }, nowMs) =>
      maintenanceUntilMs.set(node, nowMs + PROPOSED_DURATION_MS),
  },
  'End maintenance': {
    label: /^End maintenance$/,
    teach: ({ maintenanceUntilMs }, { names: [node = ''] }) => maintenanceUntilMs.delete(node),
  },
  Postpone: { label: /^Postpone$/ },
}
