import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { ROUTES } from '../api/routes.ts'
import { SOCKET_NAME } from '../api/socket-name.ts'

type Answer = readonly [status: number, body: object]

const ACCEPTED: Answer = [200, { ok: true, code: 'done', sentence: 'Done.' }]
const RESTART = 'restart the watchdog'

/** Runs a command against a watchdog whose replies to reads have another shape, except those in `reads`. */
async function ask(command: string, answer = ACCEPTED, reads: Readonly<Record<string, object>> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'other-version-'))
  const orders: unknown[] = []
  const server = createServer(async (request, response) => {
    const [path = ''] = (request.url ?? '').split('?')
    if (path === ROUTES.stream.path) return void response.write('data: {"other":"shape"}\n\n')
    if (request.method === 'GET') return void response.end(JSON.stringify(reads[path] ?? { schedule: 'another shape' }))
    orders.push(await json(request))
    response.writeHead(answer[0]).end(JSON.stringify(answer[1]))
  })
  onTestFinished(() => {
    server.close()
    rmSync(directory, { recursive: true, force: true })
  })
  await once(server.listen(join(directory, SOCKET_NAME)), 'listening')
  return { ...(await run([...command.split(' '), '--state-directory', directory])), orders }
}

const NO_EVENTS = { [ROUTES.events.path]: { events: [] } }

it.each(['status', 'events --follow'])(
  '`%s` says to restart a watchdog whose reply it cannot read',
  async (command) => {
    expect(await ask(command, ACCEPTED, NO_EVENTS)).toMatchObject({ code: 76, err: expect.stringContaining(RESTART) })
  },
)

it.each([
  ['pause --for 1h', { order: 'pause' }],
  ['resume pve1', { order: 'resume', target: 'pve1' }],
  ['maintenance pve1 --for 1h', { order: 'maintenance', host: 'pve1' }],
  ['updates pause', { by: 'cli:anna' }],
  ['ups fsd rack --yes', { ups: 'rack' }],
])('`%s` is sent although no read can be understood', async (command, order) => {
  expect(await ask(command)).toMatchObject({ code: 0, out: 'Done.\n', orders: [order] })
})

it.each([
  ['outlets on pve1 --yes', {}],
  ['updates resume', {}],
  ['updates resume', NO_EVENTS],
  ['node-watchdog arm pve1', {}],
])('`%s` is sent, and says that it was accepted but cannot be followed', async (command, reads) => {
  const { code, err, orders } = await ask(command, ACCEPTED, reads)
  expect([code, orders.length]).toEqual([75, 1])
  expect(err).toMatch(/was accepted, but its progress cannot be shown.*restart the watchdog/s)
})

it.each(['outlets cycle pve1 --yes', 'updates run --yes', 'alerts unignore dry-run'])(
  '`%s` needs a reply that cannot be read, and says that nothing was done',
  async (command) => {
    const err = expect.stringContaining(`${RESTART}. Nothing was done.`)
    expect(await ask(command)).toMatchObject({ code: 76, err, orders: [] })
  },
)

it.each<[Answer, number, string]>([
  [[200, { ok: true, sentence: 'Paused.' }], 75, 'The request was accepted: Paused.'],
  [[409, { ok: false, sentence: 'Not now.' }], 1, 'The request was refused: Not now.'],
  [[200, { result: 'fine' }], 76, 'it is not known whether it was accepted'],
  [[500, { ok: true }], 76, 'it is not known whether it was accepted'],
])('the unreadable reply %j to an order exits with %i', async (answer, code, outcome) => {
  const ended = await ask('pause --for 1h', answer)
  expect(ended).toMatchObject({ code, err: expect.stringContaining(outcome) })
  expect(ended.err).toContain(RESTART)
})

it('a silence for a guest’s name does not claim that the guest is missing if the guests cannot be read', async () => {
  const { code, err } = await ask('alerts silence guest=media --for 1h')
  expect([code, err]).toEqual([0, expect.stringMatching(/^Warning: The ID of media could not be looked up/)])
})
