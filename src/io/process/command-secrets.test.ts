import { describe, expect, test } from 'vitest'
import { secretArguments } from './command-secrets.ts'
import { redactSecretEncodings } from './last-output-line.ts'

describe('redacting echoed arguments', () => {
  test.each([
    [['--password', 'hunter2'], 'login with *** refused'],
    [['--password=hunter2'], 'login with *** refused'],
    [['-phunter2'], 'login with *** refused'],
    [['-u', 'me:hunter2'], 'login with *** refused'],
    [['http://me:hunter2@10.0.0.5/'], 'login with *** refused'],
    [['-c', 'curl -u me:hunter2 http://10.0.0.5/off'], 'login with *** refused'],
    [['-c', 'PASS=hunter2 /usr/local/bin/outlet "$1"'], 'login with *** refused'],
    [['-c', `sleep 1; outlet --password 'hunter2' "$0"`], 'login with *** refused'],
    [['-c', 'exec outlet "--password=hunter2"'], 'login with *** refused'],
    [['-c', 'echo hunter2|outlet'], 'login with *** refused'],
  ])('a password in the arguments %j is redacted', (args, shown) => {
    expect(redactSecretEncodings('login with hunter2 refused', secretArguments(args))).toBe(shown)
  })

  test('the programs, options and addresses of a script are not redacted', () => {
    const secrets = secretArguments(['-c', 'curl --fail -u me:hunter2 10.0.0.5:8080 || snmpset -v2c 10.0.0.6'])
    const said = 'curl: (7) --fail: 10.0.0.5:8080 refused; snmpset: 10.0.0.6 refused'
    expect(redactSecretEncodings(said, secrets)).toBe(said)
  })
})
