import { existsSync } from 'node:fs'
import { findVariablesInUse } from '../config/environment/variables.ts'
import { locateConfigFile } from '../config/locate.ts'
import { wordForVariables } from '../core/variable-advice.ts'
import type { ExitStatus } from './exit-codes.ts'
import type { Terminal } from './terminal.ts'

/** The context that is passed to every command. */
export type Cli = {
  readonly terminal: Terminal
  readonly env: NodeJS.ProcessEnv
  /** Returns the global options, which may appear before or after any command. */
  globalOptions(): { readonly stateDirectory?: string; readonly config?: string; readonly lab?: number }
  /** Sets the exit status of the command. */
  setExitStatus(exit: ExitStatus): void
}

/** Prints a failure on standard error and returns its exit status. */
export function fail(cli: Cli, failure: { readonly exit: ExitStatus; readonly sentence: string }): ExitStatus {
  cli.terminal.err(wordSetupAdvice(cli, failure.sentence))
  return failure.exit
}

/** Adds to a text that advises `setup` why it would refuse to run in this environment. */
export function wordSetupAdvice(cli: Cli, text: string): string {
  if (!text.includes('proxmox-watchdog setup')) return text
  const hasFile = locateConfigFile(cli.globalOptions().config, cli.env, existsSync).kind !== 'none'
  return wordForVariables(text, findVariablesInUse(cli.env, hasFile))
}
