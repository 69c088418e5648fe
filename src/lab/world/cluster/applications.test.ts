import { expect, test } from 'vitest'
import { advanceTo, applyLabAction, createWorld, simulatePortProbe } from '../index.ts'

const SILENCE = { says: 'silence', proves: 'none' }
const REFUSED = { says: 'life', proves: 'kernel' }
const CONNECTED = { ...REFUSED, isConnected: true }
const responseOf = (httpStatus: number) => ({ ...CONNECTED, proves: 'userland', httpStatus })

function createWiki() {
  const guests = [{ vmid: 100, name: 'wiki', node: 'pve1', applications: [{ port: 80, startMs: 60_000 }] }]
  const hosts = [{ name: 'pve1', supplies: [] }]
  const world = createWorld({ strips: [], hosts, clusters: [{ name: 'main', guests }] })
  const [cluster] = world.clusters
  return {
    act: (action: object) => applyLabAction(world, { ...action, guest: 'wiki' }),
    pass: (ms: number) => advanceTo(world, world.nowMs + ms),
    probe: (kind = 'http') => simulatePortProbe(world, cluster, cluster.guests[0], kind, 80),
  }
}

test.each([
  [{ kind: 'application-die' }, REFUSED],
  [
    { kind: 'application-die', how: 'timeout' },
    { ...CONNECTED, hasTimedOut: true },
  ],
  [{ kind: 'application-die', how: 'drop' }, SILENCE],
  [{ kind: 'application-die', how: 502 }, responseOf(502)],
  [{ kind: 'application-die', port: 81 }, responseOf(200)],
  [{ kind: 'application-remove' }, REFUSED],
  [{ kind: 'guest-hang' }, SILENCE],
  [{ kind: 'guest-pause' }, SILENCE],
  [{ kind: 'guest-stop' }, SILENCE],
])('after %o, the probe of an application returns %o', (action, result) => {
  const wiki = createWiki()
  wiki.act(action)
  expect(wiki.probe()).toEqual(result)
})

test.each(['tcp', 'https'])('a %s probe of an HTTP application only connects', (kind) => {
  expect(createWiki().probe(kind)).toEqual(CONNECTED)
})

test.each([
  [false, 200],
  [true, 500],
])('with survivesRestart %s, a dead application responds with %i after a reboot', (survivesRestart, status) => {
  const wiki = createWiki()
  wiki.act({ kind: 'application-die', how: 500, survivesRestart })
  wiki.act({ kind: 'guest-reboot' })
  wiki.pass(50_000)
  expect(wiki.probe()).toEqual(REFUSED)
  wiki.pass(50_000)
  expect(wiki.probe()).toEqual(responseOf(status))
})
