import { loadConfiguration } from '../app/configuration/load.ts'
import { formatProblems } from '../config/problem.ts'
import type { Cli } from './cli.ts'

/** For a command that reads the configuration itself. Import it within the action: the schema is slow to load. */
export function configurationOf(cli: Cli) {
  const loaded = loadConfiguration({ env: cli.env, file: cli.globals().config })
  return loaded.ok ? loaded : ({ ok: false, exit: 'configuration', sentence: formatProblems(loaded.problems) } as const)
}
