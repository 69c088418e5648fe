import type { Story } from '../story.ts'

/** Most stories have struck by then, and go on for long enough to show what was held. */
const QUIET_MINUTES = 30

/** Returns four nights for each named story: both modes of `alerts.ring`, each with and without quiet hours. */
export function varyAlertSettings(stories: ReadonlyMap<string, Story>): Map<string, Story> {
  const nights = new Map<string, Story>()
  for (const [name, { site, episodes }] of stories) {
    for (const ring of [undefined, 'critical'] as const) {
      for (const quietMinutes of [undefined, site.quietMinutes ?? QUIET_MINUTES]) {
        const settings = `ring: ${ring ?? 'when-needed'}${quietMinutes === undefined ? '' : ', quiet hours'}`
        nights.set(`${name} (${settings})`, { site: { ...site, ring, quietMinutes }, episodes })
      }
    }
  }
  return nights
}
