import { formatList } from '../../core/format.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { RiskRule } from './rule.ts'

/** Warns if times of day are read as UTC only because a container does not inherit the time zone of its machine. */
export const unsetTimeZoneRisk: RiskRule = ({ updates, alerting, report }, { lacksTimeZone }) => {
  const { quietHours } = alerting.alerts
  const schedules = [
    ...(updates !== undefined && updates.windows.length > 0 && !updates.timeZone ? ['update windows'] : []),
    ...(quietHours !== undefined && !quietHours.timeZone ? ['quiet hours'] : []),
    ...(report?.weekly ? ['the weekly report'] : []),
  ]
  if (!lacksTimeZone || schedules.length === 0) return []
  const sentence = `This container has no time zone, so it uses UTC for ${formatList(schedules)}.`
  return [createRisk('time-zone-unset', sentence)]
}
