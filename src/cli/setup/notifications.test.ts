import { expect, test } from 'vitest'
import { parseUrlSettings } from '../../app/alerting/url-notifier.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { ChannelForm, guessChannelType } from './channels/form.ts'
import type { Dialogue } from './dialogue.ts'
import { guessHeartbeatType } from './notifications.ts'

test.each([
  ['https://discord.com/api/webhooks/123/abc', 'discord'],
  ['https://canary.discordapp.com/api/v10/webhooks/123/abc', 'discord'],
  ['https://hooks.slack.com/services/T0/B0/x', 'slack'],
  ['https://ntfy.sh/topic', 'ntfy'],
  ['https://push.example.org/topic', undefined],
])('the address %s is recognized as the channel %s', (address, type) => {
  expect(guessChannelType(new URL(address))).toBe(type)
})

test.each([
  ['https://hc-ping.com/key/slug', 'healthchecks'],
  ['https://kuma.example.org/api/push/abc?status=up', 'uptime-kuma'],
  ['https://nosnch.in/abc', 'url'],
])('the address %s is recognized as the heartbeat %s', (address, type) => {
  expect(guessHeartbeatType(new URL(address))).toBe(type)
})

test.each([
  [['telegram', '123456:ABC-def_0123456789012345678901234567', '-1001234567890'], '-1001234567890'],
  [['gotify', 'http://gotify.lan:8080/', 'AbCdEfGhIjKlMn.'], 'http://gotify.lan:8080'],
  [['pushover', 'a'.repeat(30), 'u'.repeat(30)], 'timeout'],
  [
    ['email', 'smtp.example.org:587', 'me@example.org', 'p@ss/w#rd', 'me@example.org', 'you+pve@example.org'],
    'you+pve@example.org',
  ],
])('the answers %j make a usable channel', async (answers, expected) => {
  const left = ['', ...answers]
  const next = async () => left.shift()
  const dialogue = {
    canPrompt: true,
    confirm: async () => false,
    print() {},
    select: next,
    text: next,
    secret: next,
  } as unknown as Dialogue
  const { address } = await new ChannelForm(dialogue).ask(true)
  expect(JSON.stringify(parseUrlSettings(new InMemorySecret(address)))).toContain(expected)
  expect(left).toEqual([])
})
