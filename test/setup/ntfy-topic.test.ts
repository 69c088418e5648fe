import { readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { generateTopic, isGeneratedTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const CONFIG = 'stateDirectory: state\nhosts: [{ name: pve1, address: 127.0.0.1 }]\n'
const SUBSCRIBED: Exchange = ['How do you want to subscribe', 'done']
const FINISH = ['Did your phone sound', 'Which buttons', 'Heartbeat ping URL', 'Quiet hours', 'Save these changes'].map(
  (question): Exchange => [question, ENTER],
)
const CHOOSE_NTFY: Exchange[] = [
  ['Discord webhook', ENTER],
  ['Another channel', 'ntfy'],
]

async function openSite(ntfy = new NtfyEmulator()) {
  const site = await SetupSite.open()
  writeFileSync(site.file, CONFIG)
  const server = await ChannelServer.open(ntfy)
  onTestFinished(() => server.stop())
  const { host } = new URL(server.url)
  const toOptions = (url: string) => ({
    channelFile: site.secret(url.replace('HOST', host)),
    ...(url.startsWith('http') && { channelType: 'ntfy' }),
  })
  const readSaved = () => {
    const [{ topic, url }] = site.written().channels
    return readFileSync((topic ?? url).file, 'utf8').trim()
  }
  return { site, host, toOptions, readSaved, listTopics: () => ntfy.messages.map(({ topic }) => topic) }
}

test('an owner who chooses ntfy invents no topic, and gets its QR code before the test ring', async () => {
  const { site, host, readSaved, listTopics } = await openSite()
  const subscribe = () => {
    expect(listTopics()).toEqual([])
    return ENTER
  }
  const { output } = await site.setup('notifications', {}, [
    ...CHOOSE_NTFY,
    ['ntfy server', 'no server'],
    ['ntfy server', `http://${host}/`],
    ['How do you want to subscribe', 'android'],
    ['open the link', ENTER],
    ['Another phone', subscribe],
    ...FINISH,
  ])
  const topic = readSaved()
  expect([isGeneratedTopic(topic), listTopics()]).toEqual([true, [topic]])
  expect(site.written().channels[0].server).toBe(`http://${host}`)
  expect(output).toContain(`\nntfy://${host}/${topic}?secure=false\n? Scan it`)
})

test('after a ring that has not arrived, the owner is shown the same topic again', async () => {
  const { site, host, readSaved, listTopics } = await openSite()
  await site.setup('notifications', {}, [
    ...CHOOSE_NTFY,
    ['ntfy server', `http://${host}`],
    SUBSCRIBED,
    ['Did your phone sound', 'lost'],
    ['What next', 'edit'],
    ['ntfy server', ENTER],
    SUBSCRIBED,
    ...FINISH,
  ])
  expect(listTopics()).toEqual([readSaved(), readSaved()])
})

test.each(['http://HOST', 'http://HOST/proxmox', 'ntfy://HOST/proxmox?scheme=http'])(
  'for %s, setup makes a random topic, and sends nothing to another',
  async (url) => {
    const { site, toOptions, readSaved, listTopics } = await openSite()
    const { output } = await site.setup('notifications', toOptions(url), [SUBSCRIBED, ...FINISH])
    const [topic = ''] = listTopics()
    expect(listTopics().map(isGeneratedTopic)).toEqual([true])
    expect([readSaved(), output]).toEqual([expect.stringContaining(topic), expect.stringContaining(topic)])
  },
)

test.each([
  ['http://HOST/proxmox', { yes: true }, undefined],
  ['http://HOST/proxmox', { yes: true }, []],
  ['http://HOST/proxmox', {}, undefined],
  ['http://HOST', { yes: true }, undefined],
  ['http://anna@HOST/proxmox', { yes: true }, undefined],
  ['ntfy://HOST/proxmox?scheme=http', { yes: true }, undefined],
])('a script that passes %s with %j is refused, and told how to make a topic', async (url, options, script) => {
  const { site, toOptions, listTopics } = await openSite()
  const { exit, output } = await site.setup('notifications', { ...toOptions(url), ...options }, script)
  expect([exit, site.text(), listTopics()]).toEqual(['usage', CONFIG, []])
  expect(output).toContain('watchdog-$(openssl rand -hex 16)')
})

test.each([
  ['a random topic', `http://HOST/${generateTopic()}`, undefined],
  ['any topic with a login', 'http://:tk_1@HOST/proxmox', 'Bearer tk_1'],
  ['any topic with a login in a short URL', 'ntfy://HOST/proxmox?scheme=http&token=tk_1', 'Bearer tk_1'],
])('a script may pass %s', async (_, url, authorization) => {
  const { site, toOptions, readSaved, listTopics } = await openSite(new NtfyEmulator({ authorization }))
  expect((await site.setup('notifications', { ...toOptions(url), yes: true })).exit).toBe('ok')
  const [topic = 'none'] = listTopics()
  expect([url, readSaved()]).toEqual([expect.stringContaining(topic), expect.stringContaining(topic)])
})

test('a script that passes the topic of a configured channel again keeps working', async () => {
  const { site, host, toOptions, listTopics } = await openSite()
  const channel = { name: 'ntfy', type: 'ntfy', server: `http://${host}`, topic: 'proxmox' }
  writeFileSync(site.file, `${CONFIG}channels: ${JSON.stringify([channel])}\n`)
  const { exit } = await site.setup('notifications', { ...toOptions('http://HOST/proxmox'), yes: true })
  expect([exit, listTopics()]).toEqual(['ok', ['proxmox']])
})

test('a topic that is configured on another server is refused', async () => {
  const { site, toOptions, listTopics } = await openSite()
  const channel = { name: 'ntfy', type: 'ntfy', server: 'http://127.0.0.1:1', topic: 'proxmox' }
  writeFileSync(site.file, `${CONFIG}channels: ${JSON.stringify([channel])}\n`)
  const { exit } = await site.setup('notifications', { ...toOptions('http://HOST/proxmox'), yes: true })
  expect([exit, listTopics()]).toEqual(['usage', []])
})
