import { condenseCli } from './cli.ts'
import { condenseCodes } from './codes.ts'
import { condenseConfiguration } from './configuration.ts'
import { condenseMetrics } from './metrics.ts'

const CONDENSERS: Readonly<Record<string, (page: string) => string>> = {
  'docs/cli.md': condenseCli,
  'docs/codes.md': condenseCodes,
  'docs/configuration.md': condenseConfiguration,
  'docs/metrics.md': condenseMetrics,
}

/**
 * The renderers in src/ describe every entry of a reference in full. This prints what the entries share only once.
 * The files are keyed by their path in the repository, and those that are no reference are returned unchanged.
 */
export function condenseReferences(files: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(files).map(([path, page]) => [path, CONDENSERS[path]?.(page) ?? page]))
}
