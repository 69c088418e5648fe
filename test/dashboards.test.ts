import { expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { addToken } from '../src/app/access/manage-accounts.ts'
import { createConfiguredChannel } from '../src/app/alerting/create-channels.ts'
import { loadConfiguration } from '../src/app/configuration/load.ts'
import { composeTestMessage } from '../src/core/alerts/delivery/compose.ts'
import { ChannelServer } from '../src/lab/servers/channels/channel-server.ts'
import type { Message } from '../src/ports/notifier.ts'
import { startTestServer } from './faces/serving.ts'
import { neverAborted } from './support/drivers/channels/faults.ts'
import { sampleMessage } from './support/drivers/channels/sample-message.ts'
import { WebhookEmulator } from './support/emulators/channels/webhook.ts'
import { text } from './tidy/files.ts'

// These tests take the recipes from the manual, and read their paths from what the watchdog really sends.

const page = text('docs/dashboards.md')

const listMatches = (source: string, pattern: RegExp) => [...source.matchAll(pattern)].map(([, match]) => match)

function listCodeBlocks(heading: string): string[] {
  const section = page.split(/^#+ /m).find((each) => each.startsWith(`${heading}\n`)) ?? ''
  return listMatches(section, /```\w+\n(.*?)```/gs)
}

function expectPaths(body: unknown, paths: readonly string[]): void {
  expect(paths).not.toEqual([])
  for (const path of paths) expect(body).toHaveProperty(path)
}

type Recipe = { readonly url: string; readonly authorization: string; readonly paths: readonly string[] }

function readHomepageRecipe(): Recipe {
  const [group] = parse(listCodeBlocks('Homepage')[0])
  const { url, headers, mappings } = group.Homelab[0].Watchdog.widget
  return { url, authorization: headers.Authorization, paths: mappings.map(({ field }) => field) }
}

function readGlanceRecipe(): Recipe {
  const [{ url, headers, template }] = parse(listCodeBlocks('Glance')[0])
  return { url, authorization: headers.Authorization, paths: listMatches(template, /\.JSON\.\w+ "(.+?)"/g) }
}

function readSensorRecipe(): Recipe {
  const secrets = { tag: '!secret', resolve: (name: string) => listMatches(page, RegExp(`\`${name}: (.+?)\``, 'g'))[0] }
  const [sensor] = parse(listCodeBlocks('A sensor')[0], { customTags: [secrets] }).sensor
  const attributes = sensor.json_attributes.map((key) => `${sensor.json_attributes_path.replace('$.', '')}.${key}`)
  const paths = [...listMatches(sensor.value_template, /value_json\.([\w.]+)/g), ...attributes]
  return { url: sensor.resource, authorization: sensor.headers.Authorization, paths }
}

const DASHBOARDS = [
  ['Homepage', readHomepageRecipe],
  ['Glance', readGlanceRecipe],
  ['Home Assistant', readSensorRecipe],
] as const

/** Sends a recipe's request to an API that needs a login. Without `token`, it uses that of a new viewer. */
async function request({ url, authorization }: Recipe, token?: string): Promise<Response> {
  const server = await startTestServer(undefined, undefined, { read: 'login' })
  onTestFinished(() => server.close())
  const viewer = addToken(server.directory, { name: 'dashboard', role: 'viewer' })
  const headers = { authorization: authorization.replace('TOKEN', token ?? viewer.token) }
  return fetch(server.url + new URL(url).pathname, { headers })
}

test.each(DASHBOARDS)('a viewer’s token reads every path of the recipe for %s', async (_, readRecipe) => {
  const recipe = readRecipe()
  const response = await request(recipe)
  expect(response.status).toBe(200)
  expect(recipe.paths).toContain('summary.needsOwner')
  expectPaths(await response.json(), recipe.paths)
})

test.each(DASHBOARDS)('a refusal has nothing that the recipe for %s would show as data', async (_, readRecipe) => {
  const recipe = readRecipe()
  const response = await request(recipe, 'mistyped')
  expect(response.status).toBe(401)
  const body = await response.json()
  for (const path of recipe.paths) expect(body).not.toHaveProperty(path)
})

/**
 * Sends a message through a recipe's channel, and returns the body that arrives. `toChannel` gets a function that puts a
 * local server in place of the bridge.
 */
async function post(message: Message, toChannel: (redirect: (url: string) => string) => object) {
  const server = await ChannelServer.open(new WebhookEmulator({}))
  onTestFinished(() => server.stop())
  const channel = toChannel((url) => url.replace(/http:\/\/[^/]+/, server.url))
  const file = JSON.stringify({ hosts: [{ name: 'pve1', address: '192.0.2.1' }], channels: [channel] })
  const { configuration } = loadConfiguration({ file: 'watchdog.yaml', env: process.env, text: file })
  const { notifier } = await createConfiguredChannel(configuration.alerting.channels[0])
  await notifier.send({ message, isPlainText: false }, neverAborted)
  return JSON.parse(server.requests[0].text)
}

const RING = sampleMessage()
const SILENT = sampleMessage({ isSilent: true })
/** A test makes an ordinary sound, and has only a title. */
const TEST = composeTestMessage('test', 'a', { sender: 'watchdog' }, 0)

test('the automation for Home Assistant finds its fields and its loudnesses in the webhook’s body', async () => {
  const [automation, channels] = listCodeBlocks('An automation')
  const [channel] = parse(channels).channels
  const send = (message: Message) => post(message, (redirect) => ({ ...channel, url: redirect(channel.url) }))
  const [ring, silent] = [await send(RING), await send(SILENT)]
  expect(new URL(channel.url).pathname).toBe(`/api/webhook/${parse(automation)[0].triggers[0].webhook_id}`)
  expectPaths(ring, listMatches(automation, /trigger\.json\.([\w.]+)/g))
  expect(new Set(listMatches(automation, /'(\w+)':/g))).toEqual(new Set([ring.loudness, silent.loudness]))
})

test('the recipe for Apprise never maps an empty body, and has a tag for each loudness', async () => {
  const [services, url, channels] = listCodeBlocks('Apprise')
  const { searchParams } = new URL(url)
  const findSource = (target: string) => [...searchParams].find(([, to]) => to === target)[0].slice(1)
  onTestFinished(() => void vi.unstubAllEnvs())
  const tags: string[] = []
  for (const message of [RING, TEST, SILENT]) {
    const body = await post(message, (redirect) => {
      vi.stubEnv('APPRISE_URL', redirect(url))
      return { ...parse(channels).channels[0], url: { env: 'APPRISE_URL' } }
    })
    expect(body[findSource('body')]).toMatch(/\S/)
    tags.push(body[findSource('tag')])
  }
  expect(listMatches(services, /^(\w+)=/gm)).toEqual(tags)
})
