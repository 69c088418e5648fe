import type { Action, ApplicationAction } from '../../api/page.ts'
import { formatDownAfter } from '../../api/text/down-after.ts'
import { DEFAULT_REASON } from '../../api/text/power.ts'

/** The default duration of a pause, maintenance period, silence, disarm or power-off that is started in the web UI. */
export const DEFAULT_DURATION_MS = 3_600_000

export const POWER_ACTION_LABELS = { cycle: 'Power-cycle', off: 'Turn off', on: 'Turn on' } as const

export function switchAction(target: string, goal: keyof typeof POWER_ACTION_LABELS): Action {
  return {
    order: 'switch',
    target,
    goal,
    reason: DEFAULT_REASON,
    untilMs: goal === 'off' ? DEFAULT_DURATION_MS : undefined,
  }
}

export function pauseAction(target: string): Action {
  return { order: 'pause', target, forMs: DEFAULT_DURATION_MS, reason: DEFAULT_REASON }
}

export const POSTPONE_ACTION = { order: 'postpone', forMs: 600_000 } as const satisfies Action

/** Returns the button label and the dialog title of an action. */
export function actionLabels(action: Action): readonly [verb: string, title: string] {
  switch (action.order) {
    case 'switch':
      return [POWER_ACTION_LABELS[action.goal], `${POWER_ACTION_LABELS[action.goal]} ${action.target}`]
    case 'pause':
      return ['Pause', `Pause recovery of ${describeTarget(action.target)}`]
    case 'resume':
      return ['Resume', `Resume recovery of ${describeTarget(action.target)}`]
    case 'maintenance':
      return ['Start maintenance', `Start maintenance on ${action.host}`]
    case 'maintenance-end':
      return ['End maintenance', `End maintenance on ${action.host}`]
    case 'drain':
      return ['Drain', `Drain ${action.host} for maintenance`]
    case 'clear-lockout':
      return ['Clear lockout', `Clear the lockout on ${action.host}`]
    case 'accept-device':
      return ['Accept device', `Accept the replacement for power device ${action.device}`]
    case 'start-guest':
      return ['Start', `Start ${action.name}`]
    case 'resume-guest':
      return ['Resume', `Resume ${action.name}`]
    case 'restart-guest':
      return ['Restart guest', `Restart ${action.name}`]
    case 'reset-guest':
      return ['Reset VM', `Reset ${action.name}`]
    case 'mute-guest':
      return ['Mute', `Mute ${action.name}`]
    case 'choose-application':
      return choiceLabels(action)
    case 'confirm-applications':
      return ['Let them ring', 'Let the new applications ring']
    case 'allow-restarts':
      return ['Allow restarts', 'Allow restarts for dead applications']
    case 'cancel-restart':
      return ['Cancel the restart', `Cancel the restart of ${action.name}`]
    case 'acknowledge':
      return ['Acknowledge', 'Acknowledge this problem']
    case 'unacknowledge':
      return ['Undo acknowledgement', 'Undo the acknowledgement']
    case 'silence':
      return ['Silence', 'Silence this alert']
    case 'silence-problem':
      return ['Silence', 'Silence this problem']
    case 'ignore':
      if (action.name === undefined) return ['Accept risk', 'Accept this risk']
      return [`Ignore for this ${action.name}`, `Ignore this alert for this ${action.name}`]
    case 'unignore':
      return ['Stop ignoring', 'Stop ignoring this']
    case 'unmute':
      return ['Unmute', 'Unmute this guest']
    case 'end-silence':
      return ['End silence', 'End this silence']
    case 'drill':
      return ['Run a drill', 'Run a notification drill']
    case 'disarm':
      return ['Disarm', `Disarm the node watchdog on ${action.node}`]
    case 'arm':
      return ['Arm', `Arm the node watchdog on ${action.node}`]
    case 'plan-update':
      return ['Plan', 'Preview the update']
    case 'run-update':
      return ['Start update', 'Update the hosts']
    case 'pause-update':
      return ['Pause update', 'Pause the update']
    case 'resume-update':
      return ['Resume update', 'Resume the update']
    case 'abort-update':
      return ['Abort update', 'Abort the update']
    case 'rehearse':
      return ['Rehearse', 'Rehearse the power failure plan']
    case 'postpone':
      return ['Postpone', 'Postpone the next shutdown stage']
    case 'force-shutdown':
      return [`Shut down ${action.ups}`, `Shut down everything on UPS ${action.ups}`]
  }
}

function choiceLabels({ choice, name }: ApplicationAction): readonly [verb: string, title: string] {
  switch (choice.do) {
    case 'add':
      return ['Add', `Add an application to ${name}`]
    case 'confirm':
      return ['Let it ring', `Let ${name} ring`]
    case 'unconfirm':
      return ['Only warn', `Let ${name} only warn`]
    case 'rename':
      return ['Rename', `Rename ${name}`]
    case 'delete':
      return ['Delete', `Delete ${name}`]
    case 'stop-watching':
      return ['Stop watching', `Stop watching ${name}`]
    case 'watch':
      return ['Watch again', `Watch ${name} again`]
    case 'set-down-after': {
      const time = formatDownAfter(choice.downAfterMs)
      return [`May be off for ${time}`, `Let ${name} be off for ${time}`]
    }
    case 'mark-essential': {
      const mark = choice.isEssential ? 'essential' : 'not essential'
      return [`Mark as ${mark}`, `Mark ${name} as ${mark}`]
    }
    case 'allow-restart': {
      const verb = choice.isAllowed ? 'Allow restarts' : 'Turn off restarts'
      return [verb, `${verb} of ${name}`]
    }
  }
}

/** Returns the label of the button that closes a dialog. Beside "Cancel the restart", "Cancel" would be ambiguous. */
export const getDismissalLabel = ({ order }: Action) => (order === 'cancel-restart' ? 'Go back' : 'Cancel')

const describeTarget = (target: string) => (target === '*' ? 'all hosts' : target)

export function isDangerous(action: Action): boolean {
  if (action.order === 'abort-update') return action.force === true
  return action.order === 'switch'
    ? action.goal !== 'on'
    : action.order === 'disarm' || action.order === 'force-shutdown' || action.order === 'reset-guest'
}

/** The field of each action that holds the user's free-text note. */
export const NOTE_FIELD_BY_ACTION: Partial<Record<Action['order'], 'reason' | 'comment'>> = {
  switch: 'reason',
  pause: 'reason',
  maintenance: 'reason',
  drain: 'reason',
  disarm: 'reason',
  acknowledge: 'comment',
  silence: 'comment',
  'silence-problem': 'comment',
  'mute-guest': 'comment',
  ignore: 'comment',
}
