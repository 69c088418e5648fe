import type { CheckSettings } from '../core/checks/frame/thresholds.ts'
import type { ParsedFile } from './schema/configuration.ts'

/** Separates the thresholds from the selectors, which are written at the same level in the configuration file. */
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
