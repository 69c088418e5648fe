import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { EPHEMERAL_PORTS, reserveSubnet } from '../../../test/support/lab/network.ts'
import { sumByDay } from '../../core/guests/applications/periods.ts'
import { DAY_MS } from '../../core/time.ts'
import { readRecords } from '../../engine/alerting/problems/records.ts'
import { startLab } from '../../lab/servers/index.ts'
import { singleNodeLab } from '../../lab/world/cluster/home-cluster.ts'
import { openStore } from '../../store/open.ts'
import { seedHistory } from './history.ts'
import { buildTourLab } from './tour.ts'

const NOW = { wallMs: Date.UTC(2026, 5, 15, 12), monoMs: 0, bootId: 'boot' }

test.for([
  ['the cluster', buildTourLab],
  ['the single node', singleNodeLab],
] as const)(
  '%s of the lab gets a month of history once, and nothing that counts towards a limit',
  async ([, buildSpec], context) => {
    const directory = mkdtempSync(join(tmpdir(), 'watchdog-history-'))
    context.onTestFinished(() => rmSync(directory, { recursive: true }))
    const lab = await startLab({ spec: buildSpec(), network: await reserveSubnet(), ports: EPHEMERAL_PORTS })
    context.onTestFinished(() => lab.stop())
    expect(seedHistory(lab, directory, NOW)).toEqual({ ok: true })
    expect(seedHistory(lab, directory, NOW)).toMatchObject({ code: 'not-empty' })

    const { store } = openStore({ directory, retentionMs: 90 * DAY_MS, now: () => NOW })
    context.onTestFinished(() => store.close())
    const { guestApplications, ...others } = store.load()
    expect(Object.values(others).flatMap(Object.keys)).toEqual([])
    expect(Object.keys(guestApplications).length).toBeGreaterThanOrEqual(5)
    for (const { applications, history, down, restarts } of Object.values(guestApplications)) {
      expect(sumByDay(history[applications[0].id], NOW.wallMs)).toHaveLength(30)
      expect([...down, ...restarts]).toEqual([])
    }
    expect(store.hostDays.days('pve1', 0)).toHaveLength(30)
    expect(store.alerts.transact((rows) => readRecords(rows, 'past-problem')).value).toHaveLength(4)
    expect(store.events({ sinceWallMs: NOW.wallMs - 7 * DAY_MS, limit: 1 }).events).toEqual([])
  },
)
