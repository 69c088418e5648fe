import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { createConfiguredChannel } from '../../src/app/alerting/create-channels.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { generateTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { run } from './command-line.ts'

const folder = mkdtempSync(join(tmpdir(), 'watchdog-button-checks-'))
const file = join(folder, 'config.json')
afterAll(() => rmSync(folder, { recursive: true }))

const OWN_TOPIC = '9c41f07be2d85a36c1e4b7082fd9a653'
const NTFY = { name: 'phone', type: 'ntfy', topic: generateTopic(), answerTopic: generateTopic(), buttons: 'repair' }

function secret(name: string, value: string) {
  writeFileSync(join(folder, name), value, { mode: 0o600 })
  return { file: join(folder, name) }
}

/** Runs `config check --strict`, and returns its exit code and its lines about buttons. */
async function check(...channels: object[]) {
  const hosts = [{ name: 'nas', address: '127.0.0.105', power: [{ device: 'plug', outlet: 1 }] }]
  const powerDevices = [{ name: 'plug', driver: 'tasmota', address: '127.0.0.205' }]
  const site = {
    http: { listen: '127.0.0.1' },
    hosts,
    powerDevices,
    references: [{ name: 'gateway', address: '127.0.0.1' }],
  }
  writeFileSync(file, JSON.stringify({ ...site, channels }))
  const { code, out } = await run(['config', 'check', '--strict', file])
  expect(out).toContain('is valid')
  return { code, lines: out.split('\n').filter((line) => line.includes('buttons')), out }
}

test.each([
  'http://192.168.1.20',
  'http://localhost:2586',
  'https://ntfy.home.arpa',
  'http://ntfy',
  'http://[fd00::2]:8080',
])('buttons that post to %s get a hint, which does not fail a strict check', async (server) => {
  const { code, lines, out } = await check({ ...NTFY, server })
  expect(lines).toEqual([expect.stringMatching(/^note: .*phone.*home network.*VPN/)])
  expect(code, out).toBe(0)
})

test.each([
  ['a public name', { server: 'https://ntfy.example.org' }],
  ['a public address', { server: 'https://[2001:db8::1]' }],
  ['a server at home, but no buttons', { server: 'http://192.168.1.20', buttons: undefined }],
  ['its own topic, but no buttons', { topic: OWN_TOPIC, buttons: undefined }],
])('config check says nothing about the buttons of a channel with %s', async (_, settings) => {
  expect((await check({ ...NTFY, ...settings })).lines).toEqual([])
})

test.each([
  ['topic', 'acknowledge', /^risk: .*has no buttons.*setup notifications/],
  ['answerTopic', 'acknowledge', /^risk: .*answerTopic.*"watchdog-".*openssl rand -hex 16/],
  ['answerTopic', 'repair', /^risk: .*answerTopic.*"watchdog-".*openssl rand -hex 16/],
])('a guessable %s with buttons: %s is a risk, and its channel has no buttons', async (key, buttons, risk) => {
  const { code, lines, out } = await check({ ...NTFY, [key]: OWN_TOPIC, buttons })
  expect(lines[0]).toMatch(risk)
  expect(out).not.toContain(OWN_TOPIC)
  expect(code).not.toBe(0)
  const loaded = loadConfiguration({ file, env: {} })
  const channel = (loaded.ok && loaded.configuration.alerting.channels[0]) || expect.unreachable()
  expect((await createConfiguredChannel(channel)).policy.buttons).toBeUndefined()
})

test('with a login, only the server knows whether the answer topic is private, so it gets a hint', async () => {
  const { code, lines } = await check({ ...NTFY, answerTopic: OWN_TOPIC, token: secret('ntfy', 'tk_1') })
  expect([code, lines]).toEqual([0, [expect.stringMatching(/^note: .*answerTopic.*setup notifications/)]])
})

test('two channels with buttons on one bot are a risk, also if one of them is a URL', async () => {
  const owner = { name: 'owner', type: 'telegram', token: secret('bot', '11:abc'), chats: 42, buttons: 'repair' }
  const partner = (token: string, buttons?: string) => ({
    name: 'partner',
    type: 'url',
    url: secret('url', `telegram://${token}@telegram?chats=43`),
    buttons,
  })
  const { lines, out } = await check(owner, partner('11:abc', 'acknowledge'))
  expect(lines).toEqual([expect.stringMatching(/^risk: The channels owner and partner .* same bot/)])
  expect(out).not.toContain('11:abc')
  expect((await check(owner, partner('11:abc'))).lines).toEqual([])
  expect((await check(owner, partner('12:abc', 'acknowledge'))).lines).toEqual([])
  const unread = { ...owner, token: { env: 'NO_SUCH_BOT_TOKEN' } }
  expect((await check(unread, { ...unread, name: 'partner' })).lines).toEqual([])
})
