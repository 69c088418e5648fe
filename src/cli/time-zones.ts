import type { Configuration } from '../config/configuration.ts'

/** Returns the zone that a name stands for. Abbreviations can surprise: ICU takes BST for Asia/Dhaka. */
export function resolveZone(name: string): string {
  const resolved = new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone
  // ICU would replace some current names by former ones, such as Europe/Kyiv by Europe/Kiev.
  const isRenamed = name.includes('/') && resolved.toLowerCase() !== name.toLowerCase()
  return isRenamed ? name : resolved
}

/** Returns a sentence for each configured time zone that stands for a zone of another name. */
export function listTimeZoneNotes({ alerting, updates }: Configuration): readonly string[] {
  const names = {
    'alerts.quietHours.timeZone': alerting.alerts.quietHours?.timeZone,
    'updates.timeZone': updates?.timeZone,
  }
  return Object.entries(names).flatMap(([key, name]) => {
    if (name === undefined) return []
    const zone = resolveZone(name)
    if (zone.toLowerCase() === name.toLowerCase()) return []
    return `\`${key}\` is ${name}, which is taken to mean ${zone}. If that is not your time zone, write a name such as Europe/London.`
  })
}
