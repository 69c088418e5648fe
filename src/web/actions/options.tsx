import type { Action } from '../../api/page.ts'
import { HOUR_MS } from '../../core/time.ts'
import { liveOverview } from '../data/live.ts'
import { Checkbox, SelectField, type SelectOptions } from '../parts/fields.tsx'
import { POWER_ACTION_LABELS, switchAction } from './catalog.ts'
import { RestartConsents } from './restart-consents.tsx'

const DURATION_OPTIONS: SelectOptions<number> = [
  [HOUR_MS / 4, '15 minutes'],
  [HOUR_MS, '1 hour'],
  [4 * HOUR_MS, '4 hours'],
  [12 * HOUR_MS, '12 hours'],
  [24 * HOUR_MS, '1 day'],
  [168 * HOUR_MS, '1 week'],
]
const MUTE_OPTIONS: SelectOptions<number> = [
  [HOUR_MS, '1 hour'],
  [24 * HOUR_MS, '1 day'],
  [168 * HOUR_MS, '1 week'],
]
const DELAY_OPTIONS: SelectOptions<number> = [5, 10, 15, 30, 60].map((minutes) => [
  minutes * 60_000,
  `${minutes} minutes`,
])
/**
 * The choices for how long an outlet stays off during a power cycle. Each duration is longer than the API request
 * timeout. A request that the browser resends therefore arrives during the first power cycle and cannot start a second
 * one.
 */
const POWER_OFF_DURATIONS: SelectOptions<number> = [
  [0, 'the default'],
  [30_000, '30 seconds'],
  [60_000, '1 minute'],
  [600_000, '10 minutes'],
]

/**
 * `refusalCode` is the reason why the server refused the action in the preview, if it did. Some options depend on it.
 * For example, the option to switch a protected outlet appears only if the code is `protected-outlet`.
 */
type Props = { action: Action; onChange: (action: Action) => void; refusalCode?: string }

/** Renders the options of an action, which correspond to the flags of the equivalent CLI command. */
export function ActionOptions({ action, onChange, refusalCode }: Props) {
  switch (action.order) {
    case 'switch':
      return (
        <>
          <div class="filters">
            <SelectField
              label="Operation"
              value={action.goal}
              options={(['cycle', 'off', 'on'] as const).map((goal) => [goal, POWER_ACTION_LABELS[goal]])}
              onChange={(goal) => onChange(switchAction(action.target, goal))}
            />
            {action.goal === 'off' && (
              <SelectField<number | 'release'>
                label="Duration"
                value={action.untilMs ?? 'release'}
                options={[...DURATION_OPTIONS, ['release', 'until turned back on']]}
                onChange={(untilMs) => onChange({ ...action, untilMs })}
              />
            )}
            {action.goal === 'cycle' && (
              <SelectField
                label="Off for"
                value={action.holdMs ?? 0}
                options={POWER_OFF_DURATIONS}
                onChange={(ms) => onChange({ ...action, holdMs: ms || undefined })}
              />
            )}
          </div>
          {refusalCode === 'needs-cycle' && (
            <button type="button" onClick={() => onChange(switchAction(action.target, 'cycle'))}>
              Power-cycle instead
            </button>
          )}
          {(action.protected || refusalCode === 'protected-outlet') && (
            <Checkbox
              label="Switch this outlet even though it is protected"
              value={action.protected === true}
              onChange={(checked) => onChange({ ...action, protected: checked })}
            />
          )}
        </>
      )
    case 'pause':
      return (
        <SelectField
          label="Duration"
          value={action.forMs ?? 0}
          options={[...DURATION_OPTIONS, [0, 'until resumed']]}
          onChange={(ms) => onChange({ ...action, forMs: ms || undefined })}
        />
      )
    case 'postpone':
      return (
        <SelectField
          label="Delay"
          value={action.forMs}
          options={DELAY_OPTIONS}
          onChange={(forMs) => onChange({ ...action, forMs })}
        />
      )
    case 'maintenance':
    case 'silence':
    case 'silence-problem':
    case 'mute-guest':
      return (
        <SelectField
          label="Duration"
          value={action.forMs}
          options={action.order === 'mute-guest' ? MUTE_OPTIONS : DURATION_OPTIONS}
          onChange={(forMs) => onChange({ ...action, forMs })}
        />
      )
    case 'plan-update':
    case 'run-update': {
      const hosts = liveOverview.value.overview?.updates?.hosts.map((name) => [name, name] as const) ?? []
      return (
        <>
          <SelectField
            label="Hosts"
            value={action.only?.[0] ?? ''}
            options={[['', 'all hosts'], ...hosts]}
            onChange={(name) => onChange({ ...action, only: name ? [name] : undefined })}
          />
          <Checkbox
            label="Security updates only"
            value={action.securityOnly ?? liveOverview.value.overview?.updates?.securityOnly === true}
            onChange={(checked) => onChange({ ...action, securityOnly: checked })}
          />
          <IgnoreWindowCheckbox value={action.now} onChange={(now) => onChange({ ...action, now })} />
        </>
      )
    }
    case 'resume-update':
      return <IgnoreWindowCheckbox value={action.now} onChange={(now) => onChange({ ...action, now })} />
    case 'abort-update':
      return (
        <Checkbox
          label="Abort immediately without cleaning up"
          value={action.force === true}
          onChange={(force) => onChange({ ...action, force })}
        />
      )
    case 'drill': {
      const channels = liveOverview.value.overview?.watchdog.channels.map((name) => [name, name] as const) ?? []
      return (
        <SelectField
          label="Channel"
          value={action.channel ?? ''}
          options={[['', 'all channels'], ...channels]}
          onChange={(name) => onChange({ ...action, channel: name || undefined })}
        />
      )
    }
    case 'disarm':
      return (
        <>
          <div class="filters">
            <SelectField
              label="Duration"
              value={action.forMs ?? 0}
              options={[...DURATION_OPTIONS, [0, 'permanently']]}
              onChange={(ms) => onChange({ ...action, forMs: ms || undefined })}
            />
            {action.forMs !== undefined && (
              <SelectField<'freeze' | 'ignore'>
                label="HA services"
                value={action.mode ?? 'freeze'}
                options={[
                  ['freeze', 'freeze in current state'],
                  ['ignore', 'release from HA control'],
                ]}
                onChange={(mode) => onChange({ ...action, mode })}
              />
            )}
          </div>
          {action.forMs === undefined && (
            <Checkbox
              label="Accept that the cluster may lose quorum"
              value={action.acceptsQuorumLoss === true}
              onChange={(checked) => onChange({ ...action, acceptsQuorumLoss: checked })}
            />
          )}
        </>
      )
    case 'allow-restarts':
      return <RestartConsents action={action} onChange={onChange} />
    default:
      return null
  }
}

function IgnoreWindowCheckbox({ value = false, onChange }: { value?: boolean; onChange: (now: boolean) => void }) {
  if (!value && liveOverview.value.overview?.updates?.windowClosed !== true) return null
  return <Checkbox label="Do not wait for the update window" value={value} onChange={onChange} />
}
