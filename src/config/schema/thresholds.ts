import { z } from 'zod'
import { ALL_CHECKS, declaredBy } from '../../core/checks/catalog.ts'
import type { Threshold } from '../../core/checks/frame/thresholds.ts'
import { duration, entryName, formatDuration } from '../values.ts'

const MAX_OVERRIDES = 1_000
const THRESHOLDS = declaredBy(ALL_CHECKS, (check) => check.thresholds)
const SELECTORS = ['node', 'storage', 'guest'] as const

function valueSchema({ unit }: Threshold): z.ZodType<number> {
  if (unit === 'duration') return duration()
  const error = `expected a number ${unit === 'percent' ? 'from 0 to 100, without a percent sign' : 'of at least 0'}`
  return unit === 'percent' ? z.number(error).min(0, error).max(100, error) : z.number(error).min(0, error)
}

function selectorNames(per: Threshold['per']): string {
  return ['cluster', ...per].join(', ').replace(/, (\w+)$/, ' or $1')
}

function shapeOf(schemaOf: (threshold: Threshold) => z.ZodType<number | undefined>) {
  return Object.fromEntries(THRESHOLDS.map((threshold) => [threshold.key, schemaOf(threshold)]))
}

const override = z
  .strictObject({
    cluster: entryName().optional().describe('Applies only to this cluster or Backup Server.'),
    node: entryName().optional().describe('Applies only to the Proxmox node with this name.'),
    storage: z.string().min(1).optional().describe('Applies only to the storage, pool or datastore with this name.'),
    guest: z
      .int('expected a VMID such as 100')
      .min(100)
      .optional()
      .describe('Applies only to the guest with this VMID.'),
    ...shapeOf((each) =>
      valueSchema(each)
        .optional()
        .describe(`Can be overridden per ${selectorNames(each.per)}.`),
    ),
  })
  .superRefine((given: Readonly<Record<string, unknown>>, context) => {
    const report = (message: string, ...path: string[]) => context.addIssue({ code: 'custom', message, path })
    const changed = THRESHOLDS.filter(({ key }) => given[key] !== undefined)
    const selectors = SELECTORS.filter((key) => given[key] !== undefined)
    if (changed.length === 0) report('an override must set at least one threshold, such as `storageFull: 95`')
    if (selectors.length === 0 && given.cluster === undefined) {
      report('an override must specify a `cluster`, `node`, `storage` or `guest`')
    }
    for (const { key, per } of changed) {
      const wrong = selectors.find((selector) => !per.includes(selector))
      if (wrong !== undefined)
        report(`\`${key}\` cannot be overridden per ${wrong}, only per ${selectorNames(per)}`, key)
    }
  })

export const thresholds = z
  .strictObject({
    ...shapeOf((each) =>
      valueSchema(each)
        .prefault(each.unit === 'duration' ? formatDuration(each.default) : each.default)
        .describe(each.describe),
    ),
    overrides: z
      .array(override)
      .max(MAX_OVERRIDES)
      .prefault([])
      .describe('Threshold overrides for a specific cluster, node, storage or guest. The most specific entry wins.'),
  })
  .optional()
  .describe('Alert thresholds for the health checks.')
