import type { CheckSettings } from '../core/checks/frame/thresholds.ts'
import type { ParsedFile } from './schema/configuration.ts'

/**
 * Converts the `thresholds` section to `CheckSettings`. In the file, an override mixes selectors (cluster, node,
 * storage, guest) and thresholds in one map. In the result, the thresholds are moved to a `thresholds` field.
 */
export function toCheckSettings(parsed: ParsedFile['thresholds']): CheckSettings {
  const { overrides = [], ...limits } = parsed ?? {}
  return {
    thresholds: limits,
    overrides: overrides.map(({ cluster, node, storage, guest, ...overrideLimits }) => ({
      cluster,
      node,
      storage,
      guest,
      thresholds: overrideLimits,
    })),
  }
}
