import { formatList } from '../../core/format.ts'
import type { RiskRule } from './risk.ts'

/** Warns if times of day are read as UTC only because a container does not inherit the time zone of its machine. */
export const unsetTimeZoneRisk: RiskRule = ({ updates, alerting, report }, { lacksTimeZone }) => {
  const { quietHours } = alerting.alerts
  const schedules = [
    ...(updates !== undefined && updates.windows.length > 0 && !updates.timeZone ? ['update windows'] : []),
    ...(quietHours !== undefined && !quietHours.timeZone ? ['quiet hours'] : []),
    ...(report?.weekly ? ['the weekly report'] : []),
  ]
  if (!lacksTimeZone || schedules.length === 0) return []
  return [
    {
      code: 'time-zone-unset',
      sentence: `This container has no time zone, so it uses UTC for ${formatList(schedules)}.`,
      remedy: 'Set its variable TZ, such as TZ=Europe/Berlin in `.env` for Compose. TZ=UTC ends this warning too.',
    },
  ]
}
