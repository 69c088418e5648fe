import { loadConfiguration } from '../app/configuration/load.ts'
import { formatProblems } from '../config/problem.ts'
import type { Cli } from './cli.ts'

/** Loads the configuration for a command. Import this module lazily, because the schema is slow to load. */
export function loadCliConfiguration(cli: Cli) {
  const loaded = loadConfiguration({ env: cli.env, file: cli.globalOptions().config })
  return loaded.ok ? loaded : ({ ok: false, exit: 'configuration', sentence: formatProblems(loaded.problems) } as const)
}
