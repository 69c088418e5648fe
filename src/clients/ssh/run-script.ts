import { accessSync, closeSync, constants, existsSync, fchownSync, mkdirSync, openSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { formatDurationText } from '../../core/format.ts'
import type { Result } from '../../core/result.ts'
import { memoizeByIdentity } from '../../core/state/memoize.ts'
import { chooseProgramAddress } from '../../io/dns/address-book.ts'
import { type ChildOutcome, type ChildRequest, runChild } from '../../io/process/run-child.ts'
import type { ShellFailure, ShellFailureCode } from '../../ports/node-shell.ts'
import { buildSshArguments, isSafeSshAddress, type SshMode } from './arguments.ts'
import { findForcedCommand, isLoginComplete, withoutVerboseLines } from './login-log.ts'
import type { ForcedCommand, SshSettings } from './settings.ts'

export type ScriptOptions = {
  readonly timeoutMs: number
  readonly signal?: AbortSignal
  /** The OpenSSH client, given as a path or as a name in PATH. */
  readonly program?: string
  readonly maxOutputBytes?: number
  /**
   * The local user that runs the SSH client. CLI commands running as root set it to test whether the service user can
   * log in to the nodes.
   */
  readonly user?: { readonly uid: number; readonly gid: number }
}

const MAX_OUTPUT_BYTES = 256 * 1024
const MAX_LOGIN_MS = 25_000
const EXIT_REFUSED = 3
const EXIT_CONNECTION_FAILED = 255
/** `runScript` prints this line first, to show that the server has run the script and not a command of its own. */
const SCRIPT_MARKER = 'proxmox-watchdog-script'

/** The nodes whose server has ignored a script. A reload creates new settings, and so forgets them. */
const nodesIgnoringScripts = memoizeByIdentity((_settings: SshSettings) => new Set<string>())

/**
 * Runs a POSIX shell script on a node over a new SSH connection. The script is sent on standard input, so commands in
 * it that read input need `</dev/null`. A script can decline to make any change by printing `refused REASON` and
 * exiting with status 3.
 *
 * A key may be restricted to `poweroff`, and any session would then shut the node down. This function therefore logs in
 * without a session first, and fails with `forced-command` unless no command is forced. That login cannot see
 * `ForceCommand` in sshd_config, so a node that ends a session successfully without running the script gets no other.
 */
export async function runScript(
  settings: SshSettings,
  node: string,
  script: string,
  options: ScriptOptions,
): Promise<Result<{ stdout: string }, ShellFailure>> {
  if (nodesIgnoringScripts(settings).has(node)) return ignoredScriptFailure(node, false)
  const login = await logIn(settings, node, options)
  if (!login.ok) return login
  if (login.forcedCommand === 'no')
    return runMarkedScript(settings, node, script, { ...options, timeoutMs: options.timeoutMs - login.durationMs })
  const sentence =
    login.forcedCommand === 'yes'
      ? `The SSH login on ${node} is restricted to a forced command, which may shut it down, so the watchdog ran nothing there. This task needs a key without that restriction.`
      : `The SSH server of ${node} does not report whether the key is restricted to a forced command, which may shut it down, so the watchdog ran nothing there. If it is not restricted, set \`forcedCommand: false\` in the host’s \`ssh\` under \`ups.hosts\`.`
  return { ok: false, code: 'forced-command', sentence, mayHaveRun: false }
}

/** A broken connection is not taken for a forced command, because a node that reboots has to be reached again. */
async function runMarkedScript(
  settings: SshSettings,
  node: string,
  script: string,
  options: ScriptOptions,
): Promise<Result<{ stdout: string }, ShellFailure>> {
  const session = await openSession(settings, node, `echo ${SCRIPT_MARKER}\n${script}`, options)
  if (!session.ok) return session
  if (session.stdout.includes(SCRIPT_MARKER))
    return { ok: true, stdout: session.stdout.replace(`${SCRIPT_MARKER}\n`, '') }
  nodesIgnoringScripts(settings).add(node)
  return ignoredScriptFailure(node, true)
}

function ignoredScriptFailure(node: string, mayHaveRun: boolean): ShellFailure {
  const sentence = `${node} accepted the SSH login but did not run the watchdog’s script. Its server may have run a forced command instead, such as \`ForceCommand\` in sshd_config, so no script is sent there until a reload. Give the login a shell, or set \`forcedCommand: true\` in the host’s \`ssh\` under \`ups.hosts\`.`
  return { ok: false, code: 'malformed-answer', sentence, mayHaveRun }
}

/** Logs in without a session, which runs nothing on the node, and determines whether a session would be safe. */
export async function logIn(
  settings: SshSettings,
  node: string,
  options: ScriptOptions,
): Promise<Result<{ forcedCommand: ForcedCommand; durationMs: number }, ShellFailure>> {
  const timeoutMs = Math.min(options.timeoutMs, MAX_LOGIN_MS)
  const run = await runSsh(settings, node, 'login-only', { ...options, timeoutMs, isFinished: isLoginComplete })
  if (!run.ok) return run
  const { outcome, target } = run
  if (!isLoginComplete(outcome.stderr) && !hasSucceeded(outcome)) {
    const stderr = withoutVerboseLines(outcome.stderr)
    return { ...toShellFailure(target, settings.keyFile, { ...outcome, stderr }, timeoutMs), mayHaveRun: false }
  }
  const configured = settings.forcedCommands?.[node] ?? 'no'
  const reported = findForcedCommand(outcome.stderr)
  const forcedCommand = configured === 'yes' || reported === 'unknown' ? configured : reported
  return { ok: true, forcedCommand, durationMs: outcome.durationMs }
}

/**
 * Runs a script as `runScript` does, but does not look for a forced command. Call it only to shut the node down, or right
 * after `logIn` has found none.
 */
export async function openSession(
  settings: SshSettings,
  node: string,
  script: string,
  options: ScriptOptions,
): Promise<Result<{ stdout: string }, ShellFailure>> {
  const run = await runSsh(settings, node, 'session', { ...options, stdin: script })
  if (!run.ok) return run
  return hasSucceeded(run.outcome)
    ? { ok: true, stdout: run.outcome.stdout }
    : toShellFailure(run.target, settings.keyFile, run.outcome, options.timeoutMs)
}

async function runSsh(
  settings: SshSettings,
  node: string,
  mode: SshMode,
  {
    program = 'ssh',
    maxOutputBytes = MAX_OUTPUT_BYTES,
    ...request
  }: ScriptOptions & Pick<ChildRequest, 'stdin' | 'isFinished'>,
): Promise<Result<{ outcome: ChildOutcome; target: string }, ShellFailure>> {
  const address = findSshAddress(settings, node)
  if (address === undefined) {
    const sentence = `No SSH address is configured for ${node}.`
    return { ok: false, code: 'not-configured', sentence, mayHaveRun: false }
  }
  const setupError = prepareKnownHosts(settings.knownHostsFile)
  if (setupError !== undefined) return { ok: false, code: 'failed', sentence: setupError, mayHaveRun: false }
  const args = buildSshArguments(settings, address, await chooseProgramAddress(address), mode)
  const outcome = await runChild({ ...request, command: program, args, maxOutputBytes })
  return { ok: true, outcome, target: `${node} (${address})` }
}

function hasSucceeded({ termination, timedOut, aborted }: ChildOutcome): boolean {
  return termination.kind === 'exited' && termination.exitCode === 0 && !timedOut && !aborted
}

export function findSshAddress({ addresses }: SshSettings, node: string): string | undefined {
  const address = Object.hasOwn(addresses, node) ? addresses[node] : undefined
  return address !== undefined && isSafeSshAddress(address) ? address : undefined
}

/** Describes why ssh failed. `target` is the node name with its address. */
function toShellFailure(target: string, keyFile: string, outcome: ChildOutcome, timeoutMs: number): ShellFailure {
  const { termination, stdout, stderr } = outcome
  if (termination.kind === 'not-started') {
    const code = termination.code === 'ENOENT' ? 'not-installed' : termination.code === 'ABORTED' ? 'aborted' : 'failed'
    return {
      ok: false,
      code,
      sentence: `Could not start SSH for ${target}: ${termination.sentence}.`,
      mayHaveRun: false,
    }
  }
  if (outcome.aborted) {
    return { ok: false, code: 'aborted', sentence: `The SSH command on ${target} was cancelled.`, mayHaveRun: true }
  }
  if (outcome.timedOut) {
    const sentence = `The SSH command on ${target} did not finish within ${formatDurationText(timeoutMs)}.`
    return { ok: false, code: 'timeout', sentence, mayHaveRun: true }
  }
  if (termination.kind === 'exited' && termination.exitCode === EXIT_REFUSED) {
    const reason = /^refused (.{1,200})$/m.exec(stdout)?.[1] ?? 'no reason given'
    return { ok: false, code: 'refused', sentence: `${target} refused: ${sanitizeOutput(reason)}.`, mayHaveRun: false }
  }
  if (termination.kind === 'exited' && termination.exitCode === EXIT_CONNECTION_FAILED)
    return classifyConnectionFailure(target, keyFile, sanitizeOutput(stderr))
  const exitDescription =
    termination.kind === 'exited'
      ? `exited with status ${termination.exitCode}`
      : termination.kind === 'signalled'
        ? `was killed by ${termination.signal}`
        : 'did not exit'
  const errorOutput = sanitizeOutput(stderr)
  const sentence = `The SSH command on ${target} ${exitDescription}${errorOutput === '' ? '' : `: ${errorOutput}`}.`
  return { ok: false, code: 'failed', sentence, mayHaveRun: true }
}

/** Returns the error to report when a script exits successfully but does not print the expected output. */
export function unexpectedOutputFailure(node: string): ShellFailure {
  const sentence = `Unexpected SSH output from ${node}. Check whether its login shell prints anything.`
  return { ok: false, code: 'malformed-answer', sentence, mayHaveRun: true }
}

/**
 * Creates the directory of the known hosts file. Without the directory, ssh cannot save host keys and treats every host
 * as new on each connection.
 */
function prepareKnownHosts(file: string): string | undefined {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    const { uid, gid } = statSync(dirname(file))
    // When running as root (under sudo), create the file and give it to the owner of the directory. Otherwise ssh would
    // create it as root, and the service could not append to it.
    if (process.getuid?.() === 0 && uid !== 0 && !existsSync(file)) {
      const fd = openSync(file, 'wx', 0o600)
      fchownSync(fd, uid, gid)
      closeSync(fd)
    }
    return undefined
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? 'unknown'
    return `Cannot create the directory for the known hosts file ${file} (${code}).`
  }
}

/** Reduces untrusted output to its last 300 characters on a single line. */
function sanitizeOutput(text: string): string {
  return text
    .replaceAll(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
    .trim()
    .replace(/\.$/, '')
    .slice(-300)
}

/** The error messages that OpenSSH 8 to 10 prints with LC_ALL=C. */
const SSH_ERRORS: readonly (readonly [RegExp, ShellFailureCode, string])[] = [
  [
    /REMOTE HOST IDENTIFICATION HAS CHANGED|Host key verification failed/i,
    'host-key',
    'presented an unexpected SSH host key. If the node was reinstalled, remove its entries from the known hosts file',
  ],
  [
    /UNPROTECTED PRIVATE KEY|bad permissions/i,
    'unauthorized',
    'cannot be reached by SSH because other users can read the private key file. Run `chmod 600` on the file',
  ],
  [/Permission denied|Too many authentication failures|no mutual signature/i, 'unauthorized', 'rejected the SSH key'],
  [
    /Connection refused|timed out|No route to host|Network is unreachable|Could not resolve|Connection (?:closed|reset)|Connection to .* closed/i,
    'unreachable',
    'cannot be reached by SSH',
  ],
]

/** Determines why ssh failed from its error output. ssh exits with status 255 for all of its own errors. */
function classifyConnectionFailure(target: string, keyFile: string, errorOutput: string): ShellFailure {
  for (const [pattern, code, sentence] of SSH_ERRORS) {
    // `mayHaveRun` is set for connection errors, because a connection can also break while the script is running.
    if (pattern.test(errorOutput)) {
      const detail = code === 'unreachable' ? ` (${errorOutput})` : ''
      // If ssh cannot use the key file, it continues without a key, and the node then refuses the login.
      const keyProblem = code === 'unauthorized' ? findKeyProblem(keyFile, errorOutput) : undefined
      const reason =
        keyProblem === undefined ? `${sentence}${detail}` : `cannot be reached by SSH because ${keyProblem}`
      return { ok: false, code, sentence: `${target} ${reason}.`, mayHaveRun: code === 'unreachable' }
    }
  }
  // With LogLevel=ERROR, ssh prints nothing if the server closes the connection during the key exchange or the login.
  const reason =
    errorOutput ||
    'the node closed the connection without giving a reason. Run `journalctl -u ssh` on the node, and check whether fail2ban is blocking the watchdog'
  return { ok: false, code: 'failed', sentence: `SSH to ${target} failed: ${reason}.`, mayHaveRun: true }
}

function findKeyProblem(keyFile: string, errorOutput: string): string | undefined {
  try {
    accessSync(keyFile, constants.R_OK)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT'
      ? `the private key ${keyFile} does not exist`
      : `the watchdog's user cannot read the private key ${keyFile}. \`proxmox-watchdog config check\` shows how to fix the permissions`
  }
  const isUnusable = /Load key .*: (?:invalid format|error in libcrypto|incorrect passphrase)/.test(errorOutput)
  return isUnusable ? `${keyFile} is not a valid private key or is protected by a passphrase` : undefined
}
