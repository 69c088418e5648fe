import { type Command, CommanderError } from 'commander'
import { buildProgram } from '../../src/cli/program.ts'
import { NULL_CLI } from '../../src/cli/reference.ts'

export const COMMAND_NAMES = buildProgram(NULL_CLI).commands.map((command) => command.name())

const isPlaceholder = (word: string) => /^[A-Z][A-Z_,]*$/.test(word)

/** Parses `args` with the real program, whose actions are removed. Returns commander's error if it refuses them. */
export function findRefusal(args: string): { readonly code: string; readonly message: string } | undefined {
  const program = buildProgram(NULL_CLI)
  disarm(program)
  const words = [...args.matchAll(/"([^"]*)"|'([^']*)'|\S+/g)].map(([word, double, single]) => double ?? single ?? word)
  try {
    program.parse(words, { from: 'user' })
    return undefined
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    // commander also throws after it has printed the help or the version.
    return error.exitCode === 0 ? undefined : error
  }
}

function disarm(command: Command): void {
  command.exitOverride().configureOutput({ writeOut: () => {}, writeErr: () => {} })
  for (const input of [...command.options, ...command.registeredArguments]) {
    const { parseArg } = input
    if (parseArg)
      input.argParser((text, previous) => (isPlaceholder(text) ? previous : parseArg.call(input, text, previous)))
  }
  // A group that was given an action would no longer demand a subcommand. commander has no public way to ask for one.
  if (Reflect.get(command, '_actionHandler') !== null) command.action(() => {})
  for (const subcommand of command.commands) disarm(subcommand)
}
