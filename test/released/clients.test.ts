import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, expect, onTestFinished, type TestContext, test } from 'vitest'
import { apiErrorSchema } from '../../src/api/errors.ts'
import type { Route } from '../../src/api/route.ts'
import { ROUTES } from '../../src/api/routes.ts'
import { listOpenRisks } from '../../src/api/text/risks.ts'
import { buildRequestPath } from '../../src/cli/client.ts'
import { HOUR_MS } from '../../src/core/time.ts'
import { createSocketApp } from '../../src/http/apps.ts'
import { openSite } from '../sim/together/open-faults/known-failure.ts'
import { listSchemaBreaks } from './schema-breaks.ts'
import { missingRelease, unpackRelease } from './unpack.ts'

/** These are the releases 0.4.0 to 0.9.0. */
const RELEASES = ['3271dc6', '19f03a5', 'ccb64a9', 'c6ecbc5', '40b3091', 'dd55414']

const folder = mkdtempSync(join(tmpdir(), 'clients-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

async function importRelease(commit: string, context: TestContext) {
  const missing = missingRelease(commit)
  if (missing !== undefined) context.skip(missing)
  const directory = join(folder, commit)
  if (!existsSync(directory)) unpackRelease(commit, directory, ['src'])
  const files = ['api/routes.ts', 'api/errors.ts', 'api/state-snapshot.ts', 'api/support-file.ts', 'cli/client.ts']
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(join(directory, 'src', file))))))
}

type Answer = { readonly status: number; readonly text: string }

const QUERIES: Record<string, Record<string, string>> = {
  history: { metric: 'cpu' },
  guestWatchdog: { guest: 'postgres' },
  guestWatchdogTest: { guest: 'postgres' },
  upsCommands: { ups: 'ups' },
}

/** Reads every route during a power failure with a hung node. The configuration has no `guests`, like that of 0.4.0. */
async function recordAnswers(): Promise<Map<string, Answer>> {
  const { site, wait } = await openSite({ ha: 'yes', storage: 'nas', upses: 'one' }, ({ watchdog }) => {
    watchdog.sections = { ...watchdog.sections, guests: undefined }
  })
  site.act({ kind: 'hang', host: 'pve3' })
  site.act({ kind: 'mains-off' })
  await wait(2)
  const { daemon } = site.watchdog
  const app = createSocketApp({ daemon, closeSignal: new AbortController().signal })
  const [cluster] = Object.keys(daemon.state().powerSites)
  const answers = new Map<string, Answer>()
  for (const [name, { path }] of listReads(ROUTES)) {
    const url = buildRequestPath(path, { host: 'pve1', node: 'pve1', cluster, id: 1, query: QUERIES[name] })
    const asked = site.watchdog.inProcess(async () => {
      const response = await app.request(url)
      answers.set(path, { status: response.status, text: await response.text() })
    })
    // Some routes wait for the simulated cluster, and others for real files.
    while (await Promise.race([asked, sleep(5, true)])) await site.pass(50)
  }
  // The clients need a real socket, and there are none while a site is simulated.
  site.watchdog.close()
  return answers
}

let recording: ReturnType<typeof recordAnswers> | undefined
function getAnswers() {
  recording ??= recordAnswers()
  return recording
}

function listReads(routes: Record<string, Route>) {
  return Object.entries(routes).filter(([, { method, stream }]) => method === 'GET' && !stream)
}

test.for(RELEASES)('the schemas of %s accept every response that today’s allow', async (commit, context) => {
  const release = await importRelease(commit, context)
  const breaks = Object.entries<Route>(release.ROUTES).flatMap(([name, { method, path, response, refusalStatus }]) => {
    const today = Object.values<Route>(ROUTES).find((route) => route.method === method && route.path === path)
    if (today === undefined) return `${name} was removed`
    if (today.refusalStatus !== refusalStatus) return `${name} refuses with another status`
    return listSchemaBreaks(today.response, response, name)
  })
  expect([...breaks, ...listSchemaBreaks(apiErrorSchema, release.apiErrorSchema, 'error')]).toEqual([])
})

test.for(RELEASES)('the client of %s accepts today’s answer on every route that it reads', async (commit, context) => {
  const release = await importRelease(commit, context)
  const answers = await getAnswers()
  const client = new release.Client(join(folder, `${commit}.sock`))
  const server = createServer().listen(client.path)
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  // These routes have no schema, and the commands parse their answers.
  const parsers = { export: release.parseStateSnapshot, support: release.parseSupportFile }
  const rejections: string[] = []
  for (const [name, { path }] of listReads(release.ROUTES)) {
    const { status = 404, text } = answers.get(path) ?? {}
    server.once('request', (_request, response) => response.writeHead(status).end(text))
    const reply = await client.call(name, { timeoutMs: HOUR_MS })
    const result = reply.ok && name in parsers ? parsers[name](reply.value) : reply
    if (!result.ok) rejections.push(`${name}: ${result.sentence ?? result.messages}`)
  }
  // No guest has been tested, so that route shows that the client understands an error too.
  expect(rejections).toEqual([expect.stringMatching(/^guestWatchdogTest: .* has not been tested/)])
})

test('the risks that only 0.5.0 put under `unprotected` are still shown, and its status is still accepted', async () => {
  const status = JSON.parse((await getAnswers()).get(ROUTES.status.path).text)
  expect(listOpenRisks(status).map(({ code }) => code)).toContain('no-guest-restart')
  const unprotected = ['no-guest-restart', 'no-vm-reset', 'dry-run'].map((code) => ({
    code,
    sentence: '',
    command: '',
  }))
  expect(ROUTES.status.response.parse({ ...status, unprotected }).unprotected).toMatchObject([{ code: 'dry-run' }])
})
