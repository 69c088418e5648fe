import { expect, test } from 'vitest'
import { minuteOfWeek } from '../alerting/local-time.ts'
import { blockingAlerts } from './update-service.ts'

test('an alert that matches any pattern blocks updates unless it is silenced', () => {
  const firing = [
    { severity: 'critical', labels: { alertname: 'DiskDying', node: 'pve2' } },
    { severity: 'warning', labels: { alertname: 'PveBackupFailed' } },
    { severity: 'warning', labels: { alertname: 'PveUpdatesPending' } },
    { severity: 'critical', labels: { alertname: 'Known' }, muted: { by: 'silence', id: 1, sinceMs: 0 } },
  ] as const
  const patterns = ['severity="critical"', 'alertname=~"PveBackup.*"']
  expect(blockingAlerts(patterns, firing)).toEqual([{ name: 'DiskDying', node: 'pve2' }, { name: 'PveBackupFailed' }])
})

test('update windows use the day and time of their time zone', () => {
  const sundayNight = Date.UTC(2025, 5, 1, 23, 30)
  expect(minuteOfWeek(sundayNight, undefined)).toBe(7 * 24 * 60 - 30)
  expect(minuteOfWeek(sundayNight, 'Europe/Berlin')).toBe(90)
})
