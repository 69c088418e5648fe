import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Caller, FORWARDED, PASSWORD } from '../faces/caller.ts'
import { CommandLine } from '../faces/command-line.ts'
import { PROGRAM_FROM_SOURCE } from '../faces/program.ts'
import { deepTest } from '../support/sampling.ts'
import { openSite } from './site/lab-site.ts'

const PAUSE = { order: 'pause', target: '*', reason: 'new cables' }

test('accounts can be managed before the first start and while the daemon runs, and a session survives a restart', async (context) => {
  const site = await openSite(context)
  const command = (line: string, input = '') =>
    new CommandLine(['--config', site.configurationFile, ...line.split(' ')], {}, input).ended
  expect(await command('users add anna')).toMatchObject({ code: 64, err: expect.stringContaining('pipe the password') })
  expect(await command('users add anna', `${PASSWORD}\r\n`)).toMatchObject({ code: 0 })
  const first = await site.startWatching()
  const url = `http://${site.address}:8000`
  const anna = new Caller(url, FORWARDED)
  await anna.logIn('anna')
  await first.kill()

  const daemon = await site.startWatching()
  expect(await anna.status('/api/v1/orders', PAUSE)).toBe(200)
  await daemon.reports('claim-made', ({ sentence }) => sentence.startsWith('web:anna'))

  site.configure((configuration) => ({ ...configuration, http: { ...configuration.http, read: 'login' } }))
  expect((await anna.call('/api/v1/reload', {})).body).toEqual({
    ok: true,
    sentence: 'The new configuration has been applied.',
    applied: ['http'],
    needsRestart: [],
  })
  await daemon.reports('operator-asked', ({ sentence }) =>
    sentence.startsWith('web:anna requested a configuration reload'),
  )
  expect((await daemon.get('/metrics')).status).toBe(401)
  const token = (await command('tokens add prometheus')).out.trim()
  const prometheus = new Caller(url, { authorization: `Bearer ${token}` })
  expect([await prometheus.status('/metrics'), await prometheus.status('/api/v1/orders', PAUSE)]).toEqual([200, 403])
  expect(JSON.parse((await command('tokens list --json')).out)).toEqual({
    tokens: [{ name: 'prometheus', role: 'viewer', created: expect.any(String) }],
  })
  expect((await command('users list')).out).toMatch(/anna +operator/)

  await command('users password anna', 'another password')
  expect(await anna.status('/metrics')).toBe(401)
  expect((await anna.logIn('anna', 'another password')).status).toBe(200)
  await command('users remove anna')
  expect(await anna.status('/metrics')).toBe(401)
  for (const secret of [PASSWORD, token]) expect(daemon.output).not.toContain(secret)
})

deepTest(
  'logins cost nothing until they are used, and a thousand wrong passwords do not delay a probe round',
  async (context) => {
    const site = await openSite(context)
    const list = join(site.directory, 'modules')
    const stalls = join(site.directory, 'stalls')
    // A busy machine can miss a short round by itself, so rounds are long here and stalls are measured in CPU time.
    site.configure((all) => ({ ...all, rounds: { interval: `${site.here(4_000)}ms`, failureThreshold: 2 } }))
    const NODE_OPTIONS = ['list-modules', 'note-stalls']
      .map((name) => `--import=${new URL(`./site/${name}.ts`, import.meta.url)}`)
      .join(' ')
    const env = { NODE_OPTIONS, MODULE_LIST: list, STALL_FILE: stalls }
    const daemon = await site.startWatching({ program: PROGRAM_FROM_SOURCE, env })
    for (const path of ['/metrics', '/healthz']) await daemon.get(path)
    expect(readFileSync(list, 'utf8')).not.toMatch(
      /src\/(?:accounts\/|store\/accounts|http\/(?:access|page|certificate)|api\/session)/,
    )

    const url = `http://${site.address}:8000`
    await new Caller(url).session()
    const health = async () => JSON.parse((await daemon.get('/healthz')).text)
    const before = await health()
    writeFileSync(stalls, '')
    const statuses = new Set<number | undefined>()
    let sent = 0
    const guess = async () => {
      while (sent++ < 1000 || (await health()).rounds < before.rounds + 2) {
        const caller = new Caller(url, { 'x-forwarded-for': `2001:db8::${sent.toString(16)}` })
        statuses.add((await caller.logIn('anna', `guess ${sent}`)).status)
      }
    }
    await Promise.all(Array.from({ length: 24 }, guess))
    expect(statuses).toEqual(new Set([401, 429]))
    const stallsMs = readFileSync(stalls, 'utf8').split('\n').map(Number)
    expect(Math.max(...stallsMs)).toBeLessThan(site.here(500))
    const late = await daemon.events('code=watchdog-late')
    expect(late.filter(({ sentence }) => sentence.includes('lost'))).toEqual([])
    expect(readFileSync(list, 'utf8')).not.toContain('openid')
  },
)
