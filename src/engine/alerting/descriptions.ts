import type { Incident } from '../../core/alert-catalog/types.ts'
import { withCurrentText } from '../../core/alerts/own/current-text.ts'
import type { AlertingSetup } from './deps.ts'

/** Brings the titles and descriptions of the watchdog's own firing alerts up to date, for a reader. The result is not stored. */
export function withCurrentTexts(setup: AlertingSetup, incidents: readonly Incident[]): readonly Incident[] {
  const isNeeded = incidents.some(({ source, status }) => source === 'own' && status === 'firing')
  const site = isNeeded ? setup.site?.() : undefined
  return site === undefined ? incidents : incidents.map((incident) => withCurrentText(incident, site))
}
