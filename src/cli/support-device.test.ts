import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { supportCommand } from './commands/support.ts'
import { NULL_CLI } from './reference.ts'

/** Runs the command while the watchdog is stopped, for a device whose status command runs `script`. */
async function recordDevice(name: string, script: string, ...options: string[]) {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'support-'))
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }))
  const [config, file] = [join(stateDirectory, 'watchdog.yaml'), join(stateDirectory, 'device.json')]
  const powerDevices = [{ name: 'plug', driver: 'command', command: ['/bin/sh', '-c', script] }]
  const hosts = [{ name: 'pve1', address: '127.0.0.2', power: [{ device: 'plug' }] }]
  writeFileSync(config, JSON.stringify({ stateDirectory, powerDevices, hosts }))
  const ended = { exit: '', text: '', file }
  const print = (text: string) => {
    ended.text += `${text}\n`
  }
  await supportCommand({
    terminal: { ...NULL_CLI.terminal, out: print, err: print },
    env: {},
    globalOptions: () => ({ config }),
    setExitStatus: (exit) => Object.assign(ended, { exit }),
  }).parseAsync([file, '--device', name, ...options], { from: 'user' })
  return ended
}

test('support --device writes a recording and says what it holds', async () => {
  const { exit, text, file } = await recordDevice('plug', 'echo on 41')
  expect({ exit, text }).toEqual({ exit: 'ok', text: expect.stringContaining('2 responses to read-only requests') })
  expect(JSON.parse(readFileSync(file, 'utf8')).result).toEqual({ outlets: [{ outlet: '', state: 'on', watts: 41 }] })
})

test('support --device records a device that fails, and prints the reason', async () => {
  const { exit, text } = await recordDevice('plug', 'exit 69')
  expect({ exit, text }).toEqual({ exit: 'ok', text: expect.stringContaining('failed with exit code 69') })
})

test('support --device keeps the text of an error only with --sentences, and then warns', async () => {
  // The arguments of a command are redacted, so the message must not be among them.
  const script = `echo ${btoa('pve1 is behind the green door, code 4711')} | base64 -d >&2; exit 1`
  expect(readFileSync((await recordDevice('plug', script)).file, 'utf8')).not.toMatch(/green|4711/)
  const { text, file } = await recordDevice('plug', script, '--sentences')
  expect(readFileSync(file, 'utf8')).toContain('host-1 is behind the green door')
  expect(text).toContain('Read them before you post the file.')
})

test('support --device lists the devices and writes nothing if the name is unknown', async () => {
  const { exit, text, file } = await recordDevice('strip', 'echo on')
  expect({ exit, text }).toEqual({ exit: 'usage', text: expect.stringContaining('The configuration has plug.') })
  expect(existsSync(file)).toBe(false)
})
