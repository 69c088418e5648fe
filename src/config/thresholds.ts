import type { CheckSettings } from '../core/checks/frame/thresholds.ts'
import type { ParsedFile } from './schema/configuration.ts'

/** Separates the limits from the selectors, which share one level in the file. */
export function checkSettingsOf(parsed: ParsedFile['thresholds']): CheckSettings {
  const { overrides = [], ...limits } = parsed ?? {}
  return {
    thresholds: limits,
    overrides: overrides.map(({ cluster, node, storage, guest, ...own }) => ({
      cluster,
      node,
      storage,
      guest,
      thresholds: own,
    })),
  }
}
