import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { problemsOf } from '../../../src/http/views/problems.ts'
import { hang, update } from '../together/episodes.ts'
import type { Arrival } from './audience.ts'
import { checkNothingHiddenOrLate, type Night, playNight } from './night.ts'

const clock = (ms: number) => `${Math.floor(ms / 60_000)}:${String(Math.floor(ms / 1000) % 60).padStart(2, '0')}`

function transcript({ atMs, how, post, text }: Arrival): string {
  return `[${clock(atMs)}] ${how} ${post}\n${text.replace(/^/gm, '    ')}\n`
}

/** Plays a night, checks the properties of grouping, and compares what was sent with the golden file. */
async function record(name: string, story: (night: Night) => Promise<unknown>) {
  const listed: string[] = []
  const night = await playNight(async (played) => {
    const { site } = played
    const wait = async (minutes: number) => {
      for (let step = 0; step < minutes * 3; step += 1) {
        await played.wait(1 / 3)
        const problems = site.watchdog.daemon === undefined ? [] : problemsOf(site.watchdog.daemon)
        const lines = problems.map(({ severity, planned, title, doing, needsPerson, consequences }) =>
          [
            planned ? 'planned' : severity,
            title,
            doing ?? [],
            needsPerson ? 'needs a person' : [],
            consequences.map(({ sentence }) => sentence),
          ]
            .flat()
            .join(' | '),
        )
        const text = lines.join('\n        ') || 'no problems'
        if (listed.at(-1)?.endsWith(`] ${text}`) !== true) listed.push(`[${clock(site.time.nowMs)}] ${text}`)
      }
    }
    await story({ ...played, wait })
  })
  const { audience } = night
  const text = [
    '=== A channel that can edit, such as Discord ===\n',
    ...audience.on('discord').map(transcript),
    '=== A channel that cannot, such as Slack ===\n',
    ...audience.on('slack').map(transcript),
    '=== The list of problems ===\n',
    ...listed,
    '\n=== A webhook ===\n',
    ...audience
      .on('webhook')
      .flatMap(({ atMs, message }) =>
        message.alerts.map(
          ({ event, severity, labels }) => `[${clock(atMs)}] ${event} ${severity} ${labels.alertname}`,
        ),
      ),
  ].join('\n')
  const file = new URL(`../../golden/nights/${name}.txt`, import.meta.url)
  if (process.env.UPDATE_GOLDEN === '1') writeFileSync(file, `${text}\n`)
  expect(`${text}\n`).toBe(readFileSync(file, 'utf8'))
  expect(checkNothingHiddenOrLate(audience)).not.toEqual([])
  const posts = (channel: 'discord' | 'slack') => audience.on(channel, 'post').map(({ message }) => message)
  return { ...night, discord: posts('discord'), slack: posts('slack') }
}

test('a hang that recovers is one message, or a start and an end', async () => {
  const { discord, slack, audience } = await record('hang', async ({ site, wait }) => {
    site.act({ kind: 'set-boot-time', host: 'pve1', bootMs: 150_000 })
    hang(site, 'pve1')
    await wait(10)
  })
  expect(discord).toHaveLength(1)
  expect(slack.map(({ status }) => status)).toEqual(['firing', 'resolved'])
  expect(audience.screen('discord')[0]?.message.title).toMatch(/^pve1 is back after/)
  const [first] = audience.on('slack')
  const down = audience.on('webhook').flatMap(({ message }) => message.alerts)[0]
  expect(first?.message.createdMs).toBeLessThanOrEqual((down?.startsMs ?? 0) + 10_000)
})

test('a hang that does not recover notifies again when the last cycle has failed', async () => {
  const { discord, slack } = await record('hang-for-good', async ({ site, wait }) => {
    site.act({ kind: 'break-boot', host: 'pve3', boots: 99 })
    hang(site, 'pve3')
    await wait(30)
  })
  const titles = ['pve3 is down', 'Power cycles did not recover pve3, so the watchdog has stopped trying']
  expect(discord.map(({ title }) => title)).toEqual(titles)
  expect(slack.map(({ title }) => title)).toEqual(titles)
})

test('a power failure with a clean return is at most four posts, and its good news is calm', async () => {
  const { slack, audience } = await record('power-failure', async ({ site, wait }) => {
    site.act({ kind: 'mains-off' })
    await wait(9)
    site.act({ kind: 'mains-on' })
    await wait(11)
  })
  expect(slack.length).toBeLessThanOrEqual(4)
  expect(slack.at(-1)?.status).toBe('resolved')
  const afterwards = audience.arrivals.filter(({ channel, atMs }) => channel !== 'webhook' && atMs > 630_000)
  expect(new Set(afterwards.map(({ message }) => message.severity))).toEqual(new Set(['info']))
})

test('a rolling update is work in progress, and only its report is sent', async () => {
  const { slack, site } = await record('rolling-update', async ({ site, wait }) => {
    void update(site)
    await wait(18)
  })
  expect(slack.map(({ severity }) => severity)).toEqual(['info'])
  expect(site.diary.filter((line) => line.includes(' host-down: ') && line.includes(' is down'))).toEqual([])
})

test('an outage of the NAS explains the guests that it freezes', async () => {
  const { slack } = await record('nas-outage', async ({ site, wait }) => {
    const nas = site.cluster.storages.find(({ name }) => name === 'shared')
    if (nas === undefined) throw new TypeError('the site has no shared storage')
    nas.unmountedOn = Object.fromEntries(site.layout.nodes.map((node) => [node, site.time.nowMs]))
    await wait(1)
    for (const guest of ['100', '103']) site.act({ kind: 'guest-freeze', guest })
    await wait(6)
    nas.unmountedOn = {}
    site.act({ kind: 'guest-resume', guest: '100' })
    await wait(6)
    site.act({ kind: 'guest-resume', guest: '103' })
    await wait(3)
  })
  expect(slack[0]?.title).toMatch(/^Storage shared/)
})

test('a failed backup is a start and an end', async () => {
  const { slack } = await record('failed-backup', async ({ site, wait }) => {
    site.act({ kind: 'backup-fail' })
    await wait(4)
    site.act({ kind: 'backup-ok' })
    await wait(4)
  })
  expect(slack.map(({ status }) => status)).toEqual(['firing', 'resolved'])
})
