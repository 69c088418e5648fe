import type { ForcedCommand } from './settings.ts'

// These functions read what ssh prints with LogLevel=DEBUG3 during a login without a session.

const AUTHENTICATED = /^Authenticated to /m
/**
 * Since version 7.7, OpenSSH's server reports the options of an accepted key right after the login (auth.c,
 * `auth_log_authopts`). It does not report `ForceCommand`, and Dropbear reports nothing.
 */
const KEY_OPTIONS = /^debug1: Remote: .*: key options:.*\r?\n/m
/** The pattern ends without a word boundary, because sshd prints `commandexpires` for a key with an expiry time. */
const FORCED_COMMAND = /^debug1: Remote: (?:.*: key options:.* command|Forced command)/m
const CERTIFICATE_ACCEPTED = /^debug1: Server accepts key: .*-CERT /m
/** Packets 81 and 82 are the replies to a global request, such as a keepalive (RFC 4254, section 4). */
const KEEPALIVE_REPLY = /^debug3: receive packet: type 8[12]\b/m
const VERBOSE_LINE =
  /^(?:debug\d: |OpenSSH_|Authenticated to |Transferred: |Bytes per second: |Warning: Permanently ).*/gm

/** Reports whether the login has succeeded, and the server has said all that it will say about forced commands. */
export function isLoginComplete(log: string): boolean {
  return AUTHENTICATED.test(log) && (findForcedCommand(log) !== 'unknown' || KEEPALIVE_REPLY.test(log))
}

export function findForcedCommand(log: string): ForcedCommand {
  if (FORCED_COMMAND.test(log)) return 'yes'
  // A certificate and its authority are reported on separate lines, and either can force a command. The server answers
  // a keepalive only after it has sent them all.
  const mayContinue = CERTIFICATE_ACCEPTED.test(log) && !KEEPALIVE_REPLY.test(log)
  return KEY_OPTIONS.test(log) && !mayContinue ? 'no' : 'unknown'
}

/** Returns the lines that can explain a failure. */
export function withoutVerboseLines(log: string): string {
  return log.replaceAll(VERBOSE_LINE, '')
}
