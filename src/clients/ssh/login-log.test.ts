import { expect, test } from 'vitest'
import { findForcedCommand, isLoginComplete } from './login-log.ts'

const AUTHENTICATED = 'Authenticated to nas ([10.0.0.9]:22) using "publickey".\r\n'
const CERTIFICATE = 'debug1: Server accepts key: /key ED25519-CERT SHA256:mlUF explicit\r\n'
const KEEPALIVE_REPLY = 'debug3: receive packet: type 82\r\n'
const options = (list: string) => `debug1: Remote: /etc/ssh/command/keys:1: key options:${list}\r\n`

test.each([
  ['an unrestricted key', AUTHENTICATED + options(' pty'), 'no', true],
  ['a key with `restrict`', AUTHENTICATED + options(''), 'no', true],
  ['a forced command', AUTHENTICATED + options(' agent-forwarding command pty'), 'yes', true],
  ['a forced command that expires', AUTHENTICATED + options(' commandexpires'), 'yes', true],
  ['a forced command on an old server', `${AUTHENTICATED}debug1: Remote: Forced command.\r\n`, 'yes', true],
  ['half a line', AUTHENTICATED + options(' agent-forwarding').trimEnd(), 'unknown', false],
  ['a server that has not spoken yet', AUTHENTICATED, 'unknown', false],
  ['a server that reports nothing', AUTHENTICATED + KEEPALIVE_REPLY, 'unknown', true],
  ['the first line about a certificate', CERTIFICATE + AUTHENTICATED + options(' pty'), 'unknown', false],
  ['an unrestricted certificate', CERTIFICATE + AUTHENTICATED + options(' pty') + KEEPALIVE_REPLY, 'no', true],
])('the log of a login shows %s', (_, log, forcedCommand, isComplete) => {
  expect([findForcedCommand(log), isLoginComplete(log)]).toEqual([forcedCommand, isComplete])
})
