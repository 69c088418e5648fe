import type { Failure, Result } from '../core/result.ts'
import type { Cli } from './cli.ts'
import type { ExitStatus } from './exit-codes.ts'

/** Prints what will happen and asks for confirmation. Without a terminal, `--yes` is required. */
export async function confirm(
  cli: Cli,
  message: string,
  yes: boolean,
): Promise<Result<unknown, Failure<{ exit: ExitStatus }>>> {
  cli.terminal.err(message)
  if (yes) return { ok: true }
  if (!cli.terminal.canPrompt) {
    return {
      ok: false,
      exit: 'usage',
      sentence: 'Cannot ask for confirmation without a terminal: pass --yes to proceed. Nothing was done.',
    }
  }
  const { promptYesNo } = await import('./prompt.ts')
  return (await promptYesNo('Continue?')) ? { ok: true } : { ok: false, exit: 'no', sentence: 'Nothing was done.' }
}
