import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Configuration } from '../config/configuration.ts'
import { disarmKey } from '../core/state/features/disarm.ts'
import type { Input, State } from '../core/state/types.ts'
import { openStore } from '../store/open.ts'
import { OptionalServices } from './optional-services.ts'
import { SystemClock } from './system-clock.ts'

const NO_CLUSTER = {
  proxmox: [],
  pbs: [],
  hosts: [],
  references: [],
  powerDevices: [],
  alerting: { channels: [], heartbeats: [] },
} as unknown as Configuration
const clock = new SystemClock()

function servicesWith(alerts: object = {}, disarms: object = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'watchdog-services-'))
  const opened = openStore({ directory, now: () => clock.now() })
  if (!opened.ok) throw new Error(opened.sentence)
  const { store } = opened
  const inputs: Input[] = []
  const services = new OptionalServices(
    {
      clock,
      journalTails: store.journalTails,
      store: store.alerts,
      alerting: () => expect.unreachable(),
      readCancelButtons: () => expect.unreachable(),
      dispatch: (input) => input.kind === 'service-changes' || inputs.push(input),
      state: () =>
        ({
          updateRuns: {},
          powerOutages: {},
          alerts,
          disarms,
          feeds: {},
          dependencies: {},
          policy: { hosts: [] },
        }) as State,
      write: () => true,
      order: () => expect.unreachable(),
      firingIncidents: () => [],
      listEventsSince: () => [],
      log: () => {},
    },
    NO_CLUSTER,
  )
  onTestFinished(async () => {
    await services.stop()
    store.close()
    rmSync(directory, { recursive: true })
  })
  return { services, inputs, start: () => services.prepare(NO_CLUSTER).then((use) => use()) }
}

test('without a cluster, no Proxmox service runs and no node is known', async () => {
  const { services, inputs, start } = servicesWith()
  await start()
  expect(inputs).toEqual([])
  expect(await services.proxmox.reboots('pve1')).toMatchObject({ code: 'no-such-node' })
})

test('an alert of a cluster that is no longer configured resolves', async () => {
  const alert = { name: 'PveQuorumLost', subject: 'main' }
  const { inputs, start } = servicesWith({
    'PveQuorumLost/main': { ...alert, state: 'firing', raised: { holds: true } },
  })
  await start()
  expect(inputs).toContainEqual(expect.objectContaining({ ...alert, holds: false }))
})

test('a node left disarmed in a cluster that is no longer configured raises its alert', async () => {
  const now = clock.now()
  const then = { ...now, wallMs: now.wallMs - 3_600_000, monoMs: now.monoMs - 3_600_000 }
  const row = {
    cluster: 'main',
    node: 'pve1',
    goal: 'armed',
    mode: 'freeze',
    permanent: false,
    mustRearmHa: true,
    muxModified: false,
    note: '',
    madeAt: then,
    since: then,
  }
  const { inputs, start } = servicesWith({}, { [disarmKey(row)]: row })
  await start()
  await expect
    .poll(() => inputs)
    .toContainEqual(expect.objectContaining({ name: 'WatchdogNodeLeftDisarmed', holds: true }))
})
