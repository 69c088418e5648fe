import { type Command, CommanderError } from 'commander'
import type { Cli } from './cli.ts'
import { type ExitStatus, exitCode } from './exit-codes.ts'
import { buildProgram } from './program.ts'
import { createProcessTerminal, type Terminal } from './terminal.ts'
import { reflowHelpText } from './text/help-text.ts'

/** The width of the help text if the output is not a terminal. A fixed width also keeps the generated docs stable. */
const HELP_WIDTH = 80

/**
 * Runs one command line (`argv` without the program name) and returns the exit code. It never throws, and errors go to
 * standard error.
 */
export async function runCli(argv: readonly string[], env: NodeJS.ProcessEnv = process.env): Promise<number> {
  const terminal = createProcessTerminal(env)
  exitOnClosedOutput()
  let exit: ExitStatus = 'ok'
  const cli: Cli = {
    terminal,
    env,
    globalOptions: () => program.opts(),
    setExitStatus: (status) => {
      exit = status
    },
  }
  const program = buildProgram(cli)
  for (const command of flattenCommands(program)) {
    // Make commander throw instead of exiting, so that buffered output is not lost.
    command.exitOverride()
    command.configureHelp({ ...command.configureHelp(), minWidthToWrap: 20 })
    // commander's messages quote the user's arguments, so they must be sanitized too.
    command.configureOutput({
      getOutHelpWidth: () => terminal.columns() || HELP_WIDTH,
      getErrHelpWidth: () => terminal.columns() || HELP_WIDTH,
      writeOut: (text) => terminal.raw(reflowHelpText(text, terminal.columns())),
      writeErr: (text) => terminal.err(text.replace(/\n$/, '')),
    })
  }
  try {
    await program.parseAsync([...argv], { from: 'user' })
    return exitCode(exit)
  } catch (error) {
    return exitCodeForError(error, terminal)
  }
}

function flattenCommands(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(flattenCommands)]
}

function exitCodeForError(error: unknown, terminal: Terminal): number {
  // commander also throws for --help and --version, and has already printed its message.
  if (error instanceof CommanderError) return exitCode(error.exitCode === 0 ? 'ok' : 'usage')
  const trace = error instanceof Error ? (error.stack ?? error.message) : String(error)
  terminal.err(`Internal error; please report this.\n${trace}`)
  return exitCode('software')
}

/** Exits quietly if the output is closed, as with `status | head` (EPIPE) or a closed terminal (EIO). */
function exitOnClosedOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE' || error.code === 'EIO') process.exit(exitCode('brokenPipe'))
      throw error
    })
  }
}
