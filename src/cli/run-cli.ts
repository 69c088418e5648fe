import { type Command, CommanderError } from 'commander'
import type { Cli } from './cli.ts'
import { type Exit, exitCode } from './exit-codes.ts'
import { buildProgram } from './program.ts'
import { processTerminal, type Terminal } from './terminal.ts'
import { helpText } from './text/help-text.ts'

/** Where there is no edge; what is generated from it does not depend on the terminal either. */
const HELP_WIDTH = 80

/**
 * Runs one command line (`argv` without the program itself) and answers the exit code. Sentences about what went wrong
 * are on standard error; nothing is thrown.
 */
export async function runCli(argv: readonly string[], env: NodeJS.ProcessEnv = process.env): Promise<number> {
  const terminal = processTerminal(env)
  quietPipes()
  let exit: Exit = 'ok'
  const cli: Cli = {
    terminal,
    env,
    globals: () => program.opts(),
    end: (how) => {
      exit = how
    },
  }
  const program = buildProgram(cli)
  for (const command of everyCommand(program)) {
    // Instead of ending the process, so that output that is still on its way arrives.
    command.exitOverride()
    command.configureHelp({ minWidthToWrap: 20 })
    // What commander says of a command line holds words of it.
    command.configureOutput({
      getOutHelpWidth: () => terminal.columns() || HELP_WIDTH,
      getErrHelpWidth: () => terminal.columns() || HELP_WIDTH,
      writeOut: (text) => terminal.raw(helpText(text, terminal.columns())),
      writeErr: (text) => terminal.err(text.replace(/\n$/, '')),
    })
  }
  try {
    await program.parseAsync([...argv], { from: 'user' })
    return exitCode(exit)
  } catch (error) {
    return codeOf(error, terminal)
  }
}

function everyCommand(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(everyCommand)]
}

function codeOf(error: unknown, terminal: Terminal): number {
  // Help and version come as errors, too; commander has already said what there is to say.
  if (error instanceof CommanderError) return exitCode(error.exitCode === 0 ? 'ok' : 'usage')
  const trace = error instanceof Error ? (error.stack ?? error.message) : String(error)
  terminal.err(`Internal error; please report this.\n${trace}`)
  return exitCode('software')
}

/** `status | head` is not an error, nor is a terminal that was closed (EIO). */
function quietPipes(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE' || error.code === 'EIO') process.exit(exitCode('brokenPipe'))
      throw error
    })
  }
}
