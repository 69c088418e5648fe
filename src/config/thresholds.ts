import type { CheckSettings } from '../core/checks/frame/thresholds.ts'
import type { ParsedFile } from './schema/configuration.ts'

/**
 * Converts the `thresholds` section to `CheckSettings`. In the file, each override lists its selectors (cluster, node,
 * storage, guest) next to its thresholds. The result nests the thresholds in a separate field.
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
