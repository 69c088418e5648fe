import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { createStoreTempDirectory, removeDirectory, timestampAt } from '../../test/support/store/samples.ts'
import { openStore } from '../store/open.ts'
import { stateFilePath } from '../store/state-directory.ts'

let directory: string

function openState() {
  const opening = openStore({ directory, now: () => timestampAt(0) })
  if (!opening.ok) throw new Error(opening.sentence)
  return opening.store
}

beforeEach(() => {
  directory = createStoreTempDirectory()
  const store = openState()
  const lockout = { at: timestampAt(0), sentence: 'Locked out.' }
  const down = (host: string) =>
    ({ code: 'host-down', severity: 'critical', at: timestampAt(0), host, sentence: `${host} is down.` }) as const
  store.commit(
    [{ collection: 'hosts', key: 'pve2', value: { host: 'pve2', cycleTimes: [], lockout } }],
    [down('pve2'), down('pve3')],
  )
  store.close()
})
afterEach(() => removeDirectory(directory))

const ask = (...args: string[]) => run([...args, '--state-directory', directory])

test('events reads the state file of a stopped watchdog, and finds a host in any spelling', async () => {
  const { code, out, err } = await ask('events', '--host', 'PVE2', '--json')
  expect(code).toBe(0)
  expect(JSON.parse(out)).toMatchObject({ code: 'host-down', host: 'pve2' })
  expect(err).toContain('The watchdog is not running')
})

test('the events of a host include those of its guests, also while the watchdog is stopped', async () => {
  const store = openState()
  const facts = { guest: 'main/qemu/100', guestHost: 'pve2' }
  store.commit([], [{ code: 'guest-hung', severity: 'warning', at: timestampAt(1), sentence: 'web hangs.', facts }])
  store.close()
  expect((await ask('events', '--host', 'pve2')).out).toContain('web hangs.')
  expect((await ask('events', '--host', 'pve3')).out).not.toContain('web hangs.')
})

test('events leaves the state file alone if a watchdog has it open but does not respond', async () => {
  const store = openState()
  const ended = await ask('events').finally(() => store.close())
  expect(ended).toMatchObject({ code: 69, out: '' })
})

test('events reports a damaged state file', async () => {
  writeFileSync(stateFilePath(directory), 'x'.repeat(5_000))
  expect(await ask('events')).toMatchObject({ code: 74, err: expect.stringContaining('state.sqlite') })
})

test('the export of a stopped watchdog has its stored state, and plan accepts it', async () => {
  const [config, file] = [join(directory, 'watchdog.yaml'), join(directory, 'export.json')]
  writeFileSync(config, 'hosts:\n  - { name: pve2, address: 127.0.0.2 }\n')
  const exported = await ask('state', 'export', '--config', config)
  expect(JSON.parse(exported.out).state).toMatchObject({
    policy: { hosts: [{ name: 'pve2' }] },
    hosts: { pve2: { lockout: { sentence: 'Locked out.' } } },
  })
  writeFileSync(file, exported.out)
  expect(await ask('plan', file)).toMatchObject({ code: 0, err: '' })
})

test('the export of a stopped watchdog asks for the configuration if there is none', async () => {
  expect(await ask('state', 'export')).toMatchObject({ code: 78, out: '', err: expect.stringContaining('--config') })
})
