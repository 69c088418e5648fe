/** Selects the node, storage or guest that a threshold applies to. `guest` is a VMID. */
export type ThresholdTarget = { readonly node?: string; readonly storage?: string; readonly guest?: number }

/** A limit that a check uses. Users can change it under `thresholds:` in the configuration. */
export type Threshold = {
  /** The key in the configuration, such as `storageFull`. */
  readonly key: string
  /** A `percent` is between 0 and 100, and a `duration` is in milliseconds. */
  readonly unit: 'percent' | 'count' | 'duration'
  readonly default: number
  /** The selectors that an override of this threshold may use. */
  readonly scope: readonly (keyof ThresholdTarget)[]
  /** The description of the threshold in the configuration reference. */
  readonly description: string
}

type ThresholdValues = Readonly<Record<string, number | undefined>>

export type ThresholdOverride = ThresholdTarget & { readonly cluster?: string; readonly thresholds: ThresholdValues }
export type CheckSettings = { readonly thresholds: ThresholdValues; readonly overrides: readonly ThresholdOverride[] }

export const DEFAULT_CHECK_SETTINGS: CheckSettings = { thresholds: {}, overrides: [] }

/** The weight of each selector. An override for a guest or storage is more specific than one for its node. */
const SELECTOR_WEIGHTS = [
  ['cluster', 1],
  ['node', 2],
  ['storage', 4],
  ['guest', 4],
] as const

/**
 * Returns the value of a threshold for `target`. The most specific matching override wins. If several are equally
 * specific, the last one wins. If no override matches, the configured value or the default is returned.
 */
export function thresholdValue(
  { thresholds, overrides }: CheckSettings,
  threshold: Threshold,
  target: ThresholdTarget & { readonly cluster?: string },
): number {
  let best = { weight: 0, value: thresholds[threshold.key] ?? threshold.default }
  for (const override of overrides) {
    const value = override.thresholds[threshold.key]
    if (value === undefined) continue
    const selectors = SELECTOR_WEIGHTS.filter(([key]) => override[key] !== undefined)
    const weight = selectors.reduce((sum, [, selectorWeight]) => sum + selectorWeight, 0)
    if (weight >= best.weight && selectors.every(([key]) => override[key] === target[key])) best = { weight, value }
  }
  return best.value
}
