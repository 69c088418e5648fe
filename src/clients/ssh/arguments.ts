import type { SshSettings } from './settings.ts'

const CONNECT_TIMEOUT_S = 8

const MODE_OPTIONS = {
  session: ['ServerAliveInterval=5', 'ServerAliveCountMax=3', 'LogLevel=ERROR'],
  // login-log.ts reads the log, and may have to wait for the reply to the first keepalive.
  'login-only': ['ServerAliveInterval=1', 'ServerAliveCountMax=15', 'LogLevel=DEBUG3'],
} as const

/** With `login-only`, ssh opens no session, so the server runs nothing. ssh then stays connected until it is stopped. */
export type SshMode = keyof typeof MODE_OPTIONS

/**
 * Returns the arguments for ssh(1). They disable configuration files and prompts. An unknown host key is accepted on
 * first use, and a changed key is rejected. The remote command is always `sh -s`, and the script is sent on standard
 * input. If `connectTo` differs from `address`, the host key must still be the one that is known for `address`.
 */
export function buildSshArguments(
  { user, port, keyFile, knownHostsFile }: SshSettings,
  address: string,
  connectTo = address,
  mode: SshMode = 'session',
): readonly string[] {
  const options = [
    'BatchMode=yes',
    'StrictHostKeyChecking=accept-new',
    `UserKnownHostsFile=${quoteSshPath(knownHostsFile)}`,
    'GlobalKnownHostsFile=/dev/null',
    'UpdateHostKeys=no',
    `IdentityFile=${quoteSshPath(keyFile)}`,
    'IdentitiesOnly=yes',
    'IdentityAgent=none',
    'PreferredAuthentications=publickey',
    `ConnectTimeout=${CONNECT_TIMEOUT_S}`,
    'ConnectionAttempts=1',
    'ClearAllForwardings=yes',
    'ForwardAgent=no',
    'ControlMaster=no',
    'ControlPath=none',
    'PermitLocalCommand=no',
    'RequestTTY=no',
    ...MODE_OPTIONS[mode],
    ...(connectTo === address ? [] : [`HostKeyAlias=${port === 22 ? address : `[${address}]:${port}`}`]),
  ]
  // `-F /dev/null` keeps a user's ProxyCommand from running, and `--` keeps the address from being parsed as an option.
  return [
    '-F',
    '/dev/null',
    ...(mode === 'login-only' ? ['-N'] : []),
    ...options.flatMap((option) => ['-o', option]),
    '-p',
    String(port),
    '-l',
    user,
    '--',
    connectTo,
    'sh -s',
  ]
}

/** Quotes a path for ssh_config(5), in which `%` starts a token and `\` and `"` must be escaped. */
function quoteSshPath(path: string): string {
  return `"${path.replaceAll('%', '%%').replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`
}

/**
 * Reports whether a string is a plain host name or IP address, which ssh cannot mistake for an option or a user name.
 */
export function isSafeSshAddress(address: string): boolean {
  return /^[A-Za-z0-9:][A-Za-z0-9.:_%-]*$/.test(address) && address.length <= 253
}
