import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { FakeNode } from '../../../test/support/clients/ssh/fake-node.ts'
import { createHostShell } from './host-shell.ts'

/** `rules` is what `sudo -l` lists, with BIN for the folder of the programs. */
function open(command: string[], rules?: string, uid = 1000) {
  const node = new FakeNode()
  onTestFinished(() => rmSync(node.root, { recursive: true }))
  const log = join(node.root, 'ran')
  node.installProgram('power-down', `printf '[%s]' "$@" >>${log}`)
  node.installProgram('busy', 'echo critical operation in progress >&2; exit 255')
  node.installProgram('id', `case $1 in -u) echo ${uid} ;; -un) echo admin ;; *) echo admin staff ;; esac`)
  node.installProgram(
    'sudo',
    `case "$*" in
       '-n -l') printf '%s\\n' '${rules}' | sed "s|BIN|\${0%/*}|g" ;;
       '-n -l -- '*) ;;
       *) shift 2; printf sudo >>${log}; exec "$@" ;;
     esac`,
  )
  const files = { keyFile: '/dev/null', knownHostsFile: join(node.root, 'known_hosts') }
  const settings = { ...files, user: 'admin', port: 22, addresses: { nas: '127.0.0.1' }, sudo: rules !== undefined }
  const shell = createHostShell('nas', { ...settings, command, forcedCommand: false }, { program: node.ssh })
  return {
    shell,
    program: join(node.root, 'bin', 'power-down'),
    ran: () => (existsSync(log) ? readFileSync(log, 'utf8') : ''),
  }
}

test('the login test never runs the shutdown command, and no shell interprets its arguments', async () => {
  const { shell, ran } = open(['power-down', 'it’s "off"', '; power-down', '$(power-down)'])
  expect(await shell.testLogin()).toMatchObject({ ok: true })
  expect(ran()).toBe('')
  expect(await shell.shutDown()).toMatchObject({ ok: true })
  expect(ran()).toBe('[it’s "off"][; power-down][$(power-down)]')
})

test('the login test reports a shutdown command that does not exist', async () => {
  const sentence = 'nas (127.0.0.1) refused: the shutdown command power-dwon was not found, or only root may run it.'
  expect(await open(['power-dwon']).shell.testLogin()).toMatchObject({ ok: false, sentence })
})

test.each([
  ['(root) NOPASSWD: BIN/power-down -s', true],
  ['(ALL) NOPASSWD: ALL', true],
  ['(ALL) ALL\n(root) NOPASSWD: /opt/other', false],
  ['(ALL) ALL\n(root) NOPASSWD: BIN/power-down -r', false],
  ['(root) NOPASSWD: BIN/power-down -s\n(ALL) ALL', false],
  ['(ALL) ALL\n(root) NOPASSWD: /opt/other, BIN/power-down', true],
  ['(root) NOPASSWD: /elsewhere/power-down', false],
  ['(root) NOPASSWD: BIN/power-down *', true],
  ['(root) NOPASSWD: BIN/power-* -[rs]', true],
  ['(root) NOPASSWD: BIN/', true],
  ['(root) NOPASSWD: BIN/../bin/power-down', true],
  ['(root) NOPASSWD: ^/.*/power-(up|down)$ ^-(r|s)$', true],
  ['(ALL : ALL) CWD=* SETENV: NOPASSWD: sha256:00ff BIN/power-down', true],
  ['(ALL) ALL\n(root) NOPASSWD: BIN/power-down ""', false],
  ['(ALL) ALL\n(root) NOPASSWD: /elsewhere/*', false],
  ['(ALL) ALL\n(backup) NOPASSWD: ALL', false],
  ['(root) NOPASSWD: ALL\n(backup) ALL', true],
  ['(root) NOPASSWD: ALL, PASSWD: BIN/*', false],
  ['env_reset, !authenticate\n(ALL) ALL', true],
  ['exempt_group=staff, env_reset\n(ALL) ALL', true],
  ['exempt_group=wheel\n(ALL) ALL', false],
])('the login test judges the sudo rules %j', async (rules, ok) => {
  const { shell, ran } = open(['power-down', '-s'], rules)
  expect(await shell.testLogin()).toMatchObject({ ok })
  expect(ran()).toBe('')
})

test('the login test accepts a rule without arguments, and uid 0 under any name', async () => {
  expect(await open(['power-down'], '(root) NOPASSWD: BIN/power-down ""').shell.testLogin()).toMatchObject({ ok: true })
  expect(await open(['power-down'], '(ALL) ALL', 0).shell.testLogin()).toMatchObject({ ok: true })
})

test('the login test finds a command that the user may run only through sudo', async () => {
  const { shell, program } = open(['power-down'], '(root) NOPASSWD: BIN/power-down')
  chmodSync(program, 0o444)
  expect(await shell.testLogin()).toMatchObject({ ok: true })
})

test('a shutdown runs through sudo if that is configured', async () => {
  const { shell, ran } = open(['power-down', '-s'], '')
  await shell.shutDown()
  expect(ran()).toBe('sudo[-s]')
})

test('a shutdown command that fails is reported with its output', async () => {
  expect(await open(['busy']).shell.shutDown()).toMatchObject({
    code: 'failed',
    sentence: expect.stringContaining('critical operation in progress'),
  })
})
