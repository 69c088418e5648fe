import { z } from 'zod'
import { ALL_CHECKS, collectDeclarations } from '../../core/checks/catalog.ts'
import type { Threshold } from '../../core/checks/frame/thresholds.ts'
import { duration, entryName, formatDuration } from '../values.ts'

const MAX_OVERRIDES = 1_000
const THRESHOLDS = collectDeclarations(ALL_CHECKS, (check) => check.thresholds)
const SELECTORS = ['node', 'storage', 'guest'] as const

function valueSchema({ unit }: Threshold): z.ZodType<number> {
  if (unit === 'duration') return duration()
  const error = `expected a number ${unit === 'percent' ? 'from 0 to 100, without a percent sign' : 'of at least 0'}`
  return unit === 'percent' ? z.number(error).min(0, error).max(100, error) : z.number(error).min(0, error)
}

function formatSelectorNames(per: Threshold['scope']): string {
  return ['cluster', ...per].join(', ').replace(/, (\w+)$/, ' or $1')
}

function buildThresholdShape(toSchema: (threshold: Threshold) => z.ZodType<number | undefined>) {
  return Object.fromEntries(THRESHOLDS.map((threshold) => [threshold.key, toSchema(threshold)]))
}

const overrideSchema = z
  .strictObject({
    cluster: entryName().optional().describe('Applies only to this cluster or Backup Server.'),
    node: entryName().optional().describe('Applies only to the Proxmox node with this name.'),
    storage: z.string().min(1).optional().describe('Applies only to the storage, pool or datastore with this name.'),
    guest: z
      .int('expected a VMID such as 100')
      .min(100)
      .optional()
      .describe('Applies only to the guest with this VMID.'),
    ...buildThresholdShape((threshold) =>
      valueSchema(threshold)
        .optional()
        .describe(`Can be overridden per ${formatSelectorNames(threshold.scope)}.`),
    ),
  })
  .superRefine((entry: Readonly<Record<string, unknown>>, context) => {
    const report = (message: string, ...path: string[]) => context.addIssue({ code: 'custom', message, path })
    const overriddenThresholds = THRESHOLDS.filter(({ key }) => entry[key] !== undefined)
    const selectors = SELECTORS.filter((key) => entry[key] !== undefined)
    if (overriddenThresholds.length === 0)
      report('an override must set at least one threshold, such as `storageFull: 95`')
    if (selectors.length === 0 && entry.cluster === undefined) {
      report('an override must specify a `cluster`, `node`, `storage` or `guest`')
    }
    for (const { key, scope } of overriddenThresholds) {
      const invalidSelector = selectors.find((selector) => !scope.includes(selector))
      if (invalidSelector !== undefined)
        report(`\`${key}\` cannot be overridden per ${invalidSelector}, only per ${formatSelectorNames(scope)}`, key)
    }
  })

export const thresholdsSchema = z
  .strictObject({
    ...buildThresholdShape((threshold) =>
      valueSchema(threshold)
        .prefault(threshold.unit === 'duration' ? formatDuration(threshold.default) : threshold.default)
        .describe(threshold.description),
    ),
    overrides: z
      .array(overrideSchema)
      .max(MAX_OVERRIDES)
      .prefault([])
      .describe('Threshold overrides for a specific cluster, node, storage or guest. The most specific entry wins.'),
  })
  .optional()
  .describe('Alert thresholds for the health checks.')
