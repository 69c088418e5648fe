import { shellQuote } from '../../core/escape.ts'
import type { ShellFailure } from '../../ports/node-shell.ts'
import type { WritableHostShell } from '../../ports/write-access.ts'
import { logIn, openSession, type ScriptOptions, unexpectedOutputFailure } from './run-script.ts'
import { type SshSettings, toForcedCommand } from './settings.ts'
import { SUDO_TEST } from './sudo-test.ts'

/** `command` is the program and its arguments. It runs through `sudo -n` if `sudo` is true. */
export type HostShellSettings = Omit<SshSettings, 'forcedCommands'> & {
  readonly command: readonly string[]
  readonly sudo: boolean
  readonly forcedCommand?: boolean
}

const TIMEOUT_MS = 25_000

const LIMITATIONS = {
  yes: 'The SSH login works. It is restricted to a forced command, and only a real shutdown can show that this command shuts the host down.',
  unknown:
    'The SSH login works, but the shutdown command was not checked, because a server with a forced command would run that instead. If this login has an ordinary shell, set `forcedCommand: false` in the host’s `ssh`, and otherwise `forcedCommand: true`.',
} as const

/** Creates the shell of a host that has its own SSH settings. It needs only a POSIX shell on that host. */
export function createHostShell(
  host: string,
  { command, sudo, forcedCommand, ...connection }: HostShellSettings,
  { program }: Pick<ScriptOptions, 'program'> = {},
): WritableHostShell {
  const settings = { ...connection, forcedCommands: { [host]: toForcedCommand(forcedCommand) } }
  /** Set once a test seems to have run a forced command, so that the next test does not shut the host down again. */
  let hiddenCommand: ShellFailure | undefined

  const run = async (commands: string, signal: AbortSignal | undefined) => {
    const script = buildScript(command, sudo, commands)
    const outcome = await openSession(settings, host, script, { program, timeoutMs: TIMEOUT_MS, signal })
    return !outcome.ok || outcome.stdout.trimEnd().endsWith('done') ? outcome : unexpectedOutputFailure(host)
  }

  return {
    async testLogin(signal) {
      const login = await logIn(settings, host, { program, timeoutMs: TIMEOUT_MS, signal })
      if (!login.ok) return login
      if (login.forcedCommand === 'yes') return { ok: true, limitation: LIMITATIONS.yes }
      // This login exists to shut the host down, and sshd reveals `ForceCommand` only by running it (session.c,
      // `do_exec`). An unrestricted key therefore does not make a session safe; only the owner can say that it is.
      if (forcedCommand !== false) return { ok: true, limitation: LIMITATIONS.unknown }
      if (hiddenCommand !== undefined) return hiddenCommand
      const outcome = await run(sudo ? `[ -z "$sudo" ] || {\n${SUDO_TEST}\n}` : '', signal)
      if (outcome.ok) return { ok: true }
      // A forced `poweroff` either exits without running the script, or ends the connection.
      const mayBeForced = outcome.code === 'malformed-answer' || outcome.code === 'unreachable'
      if (mayBeForced) hiddenCommand = hiddenCommandFailure(host)
      return hiddenCommand ?? outcome
    },
    async shutDown(signal) {
      // Status 3 and 255 have other meanings to `openSession`.
      const outcome = await run('$sudo "$program" "$@" || exit 1', signal)
      // A forced command replaces the script, so a successful exit is all that there is to see.
      const hasForcedCommandSucceeded = !outcome.ok && outcome.code === 'malformed-answer' && forcedCommand !== false
      return hasForcedCommandSucceeded ? { ok: true } : outcome
    },
  }
}

function hiddenCommandFailure(host: string): ShellFailure {
  const sentence = `${host} accepted the login but did not finish the test. Its server may have run a forced command instead, such as \`ForceCommand\` in sshd_config, so the test is not repeated until a reload. If it has such a command, set \`forcedCommand: true\` in the host’s \`ssh\`.`
  return { ok: false, code: 'malformed-answer', sentence, mayHaveRun: true }
}

/**
 * Returns a script that runs `commands` with the shutdown program in `$program`, its arguments in `$@`, and the prefix
 * that runs it as root in `$sudo`.
 */
function buildScript(shutdownCommand: readonly string[], sudo: boolean, commands: string): string {
  return `{
PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin"
export PATH
refuse() { echo; echo "refused $1"; exit 3; }
set -- ${shutdownCommand.map(shellQuote).join(' ')}
${sudo ? FIND_PROGRAM_FOR_SUDO : FIND_PROGRAM}
shift
${commands}
echo done
} </dev/null
`
}

const FIND_PROGRAM = `sudo=''
program=$(command -v "$1") || refuse "the shutdown command $1 was not found, or only root may run it"`

/**
 * `command -v` skips a file that only root may execute, such as FreeBSD's poweroff. A path that the user cannot even see
 * is left to sudo. An account with uid 0, such as QNAP's admin, can do without sudo.
 */
const FIND_PROGRAM_FOR_SUDO = `sudo='sudo -n --'
command -v sudo >/dev/null || if [ "$(id -u)" = 0 ]; then sudo=''; else refuse 'sudo was not found'; fi
program=$(case $1 in
  (*/*) if [ -f "$1" ] || { [ -n "$sudo" ] && sudo -n -l -- "$@" >/dev/null 2>&1; }; then echo "$1"; fi ;;
  (*) IFS=:; for folder in $PATH; do if [ -f "$folder/$1" ]; then echo "$folder/$1"; break; fi; done ;;
esac)
[ -n "$program" ] || refuse "the shutdown command $1 was not found"`
