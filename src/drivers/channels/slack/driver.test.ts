import { describe, expect, it } from 'vitest'
import { schema, slackDriver } from './driver.ts'

const webhook = { file: '/etc/slack' }
const EXPECTED = 'https://hooks.slack.com/services/T00000000/B00000000/hunter2'

describe('the settings', () => {
  it('a Slack channel needs only the webhook, and every setting has a description', () => {
    expect(schema.parse({ webhook })).toMatchObject({ mention: [], timeout: 10_000 })
    for (const part of Object.values(schema.shape)) expect(part.description).toBeTruthy()
  })

  it.each([
    [{}, 'webhook'],
    [{ webhook: EXPECTED }, 'webhook'],
    [{ webhook, mention: ['@channel'] }, 'mention.0'],
    [{ webhook, mention: ['user:<!channel>'] }, 'mention.0'],
    [{ webhook, channel: '#ops' }, ''],
  ])('the Slack settings %j are rejected', (settings, path) => {
    expect(schema.safeParse(settings).error?.issues[0]?.path.join('.')).toBe(path)
  })
})

describe('a short URL', () => {
  it.each(['slack://hook:T00000000-B00000000-hunter2@webhook', 'slack://T00000000/B00000000/hunter2'])(
    'the Slack short URL %s gives the webhook',
    (text) => {
      const found = slackDriver.fromUrl?.(new URL(text))
      if (!found?.ok) throw new Error(found?.sentence)
      expect(found.settings.webhook.reveal()).toBe(EXPECTED)
      expect(JSON.stringify(found)).not.toContain('hunter2')
    },
  )

  it('a Slack short URL may name a thread and contain ignored display options', () => {
    const found = slackDriver.fromUrl?.(new URL('slack://bot@T0/B0/hunter2?thread_ts=1503435956.000247&icon=x&Color=y'))
    expect(found).toMatchObject({ ok: true, settings: { thread: '1503435956.000247' } })
  })

  it.each([
    'slack://hook:T0-B0-hunter2@webhook?thread_ts=hunter2',
    'slack://hook:T0-hunter2@webhook',
    'slack://hook:T0-B0-hunter2-x@webhook',
    'slack://hook:T0-B0-hunter2@elsewhere',
    'slack://xoxb:T0-B0-hunter2@C123',
    'slack://T0/B0',
    'slack://T0/B0/hunter2%2f..',
    'slack://T0/B0/hunter2?channel=hunter2',
  ])('the short URL %s is rejected without being quoted', (text) => {
    const found = slackDriver.fromUrl?.(new URL(text))
    expect(found?.ok).toBe(false)
    expect(JSON.stringify(found)).not.toContain('hunter2')
  })
})

it('the reference and the advice say that Slack’s `here` notifies only those who are active', () => {
  for (const text of [slackDriver.schema.shape.mention.description, slackDriver.ringAdvice]) {
    expect(text).toContain('`here` notifies only those who are active')
  }
})
