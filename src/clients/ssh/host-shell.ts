import { shellQuote } from '../../core/escape.ts'
import type { ShellFailure } from '../../ports/node-shell.ts'
import type { WritableHostShell } from '../../ports/write-access.ts'
import { logIn, openSession, type ScriptOptions, unexpectedOutputFailure } from './run-script.ts'
import { type SshSettings, toForcedCommand } from './settings.ts'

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
    'The SSH login works, but the shutdown command was not checked: the server does not report whether the key is restricted to a forced command, which a check would run. Set `forcedCommand` to true or false in the host’s `ssh`.',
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
    const script = buildScript(command, commands)
    const outcome = await openSession(settings, host, script, { program, timeoutMs: TIMEOUT_MS, signal })
    return !outcome.ok || outcome.stdout.trimEnd().endsWith('done') ? outcome : unexpectedOutputFailure(host)
  }

  return {
    async testLogin(signal) {
      const login = await logIn(settings, host, { program, timeoutMs: TIMEOUT_MS, signal })
      if (!login.ok) return login
      if (login.forcedCommand !== 'no') return { ok: true, limitation: LIMITATIONS[login.forcedCommand] }
      if (hiddenCommand !== undefined) return hiddenCommand
      const outcome = await run(sudo ? SUDO_TEST : '', signal)
      if (outcome.ok) return { ok: true }
      // A forced `poweroff` either exits without running the script, or ends the connection.
      const mayBeForced = outcome.code === 'malformed-answer' || outcome.code === 'unreachable'
      if (mayBeForced && forcedCommand === undefined) hiddenCommand = hiddenCommandFailure(host)
      return hiddenCommand ?? outcome
    },
    async shutDown(signal) {
      // Status 3 and 255 have other meanings to `openSession`.
      const outcome = await run(`${sudo ? 'sudo -n -- ' : ''}"$program" "$@" || exit 1`, signal)
      // A forced command replaces the script, so a successful exit is all that there is to see.
      const hasForcedCommandSucceeded = !outcome.ok && outcome.code === 'malformed-answer' && forcedCommand !== false
      return hasForcedCommandSucceeded ? { ok: true } : outcome
    },
  }
}

function hiddenCommandFailure(host: string): ShellFailure {
  const sentence = `${host} accepted the login but did not finish the test. Its server may have run a forced command instead, such as \`ForceCommand\` in sshd_config, so the test is not repeated until a reload. Set \`forcedCommand\` to true or false in the host’s \`ssh\`.`
  return { ok: false, code: 'malformed-answer', sentence, mayHaveRun: true }
}

/** Returns a script that runs `commands` with the shutdown program in `$program`, and its arguments in `$@`. */
function buildScript(shutdownCommand: readonly string[], commands: string): string {
  return `{
PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin"
export PATH
refuse() { echo; echo "refused $1"; exit 3; }
set -- ${shutdownCommand.map(shellQuote).join(' ')}
program=$(command -v "$1") || refuse "the shutdown command $1 was not found"
shift
${commands}
echo done
} </dev/null
`
}

/**
 * `sudo -l COMMAND` also succeeds for a command that needs a password, so the listed rules are evaluated too. As in sudo,
 * the last match decides, and a tag such as NOPASSWD applies to the rest of its line.
 */
const SUDO_TEST = `sudo -n -l -- "$program" "$@" >/dev/null 2>&1 &&
  LC_ALL=C sudo -n -l | NAME="\${program##*/}" ARGS="$*" awk '
    /!authenticate/ { never = 1 }
    sub(/^ *[(][^)]*[)] */, "") {
      free = never
      for (i = 1; i <= split($0, rules, ", "); i++) {
        rule = rules[i]
        if (rule ~ /PASSWD: /) free = rule ~ /NOPASSWD: /
        sub(/^([A-Z_]+: )*([^ ]*\\/)?/, "", rule)
        if (rule == "ALL" || rule == ENVIRON["NAME"] || rule == ENVIRON["NAME"] " " ENVIRON["ARGS"]) allowed = free
      }
    }
    END { exit !allowed }' ||
  refuse "sudo does not let $(id -un) run $program without a password"`
