import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { NOON } from '../../test/faces/clock.ts'
import { run } from '../../test/faces/command-line.ts'
import { powerCyclingState } from '../../test/faces/situation.ts'
import type { Change } from '../core/state/types.ts'
import { openBreadcrumbFolder } from '../store/breadcrumbs.ts'
import { openStore } from '../store/open.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'watchdog-left-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

/** Writes the state that a stopped watchdog would have left. */
function leave(changes: readonly Change[]): void {
  const opened = openStore({ directory, retentionMs: 86_400_000, now: () => NOON })
  expect(opened).toMatchObject({ ok: true })
  if (!opened.ok) return
  expect(opened.store.commit(changes, [])).toEqual({ ok: true })
  opened.store.close()
}

const check = () => run(['uninstall-check', '--state-directory', directory])

describe('uninstall-check without a watchdog', () => {
  it('uninstall-check passes if the stored state has nothing unfinished', async () => {
    leave([])
    expect(await check()).toMatchObject({ code: 0, err: '' })
  })

  it('uninstall-check finds an interrupted power cycle in the stored state', async () => {
    leave([{ collection: 'operations', key: 'plan-9', value: powerCyclingState().operations['plan-9'] }])
    const { code, out } = await check()
    expect(code).toBe(1)
    expect(out).toContain('The power cycle of pve2 was interrupted, so outlet strip/1 may be off')
  })

  it('uninstall-check finds a stored request that keeps an outlet off', async () => {
    const offOnPurpose = { request: 'c', target: 'pve1', by: 'cli:anna', at: NOON }
    leave([{ collection: 'outlets', key: 'strip/0', value: { key: 'strip/0', offOnPurpose } }])
    expect(await check()).toMatchObject({
      code: 1,
      out: expect.stringContaining('strip/0 is off at the request of cli:anna'),
    })
  })

  it('uninstall-check finds a breadcrumb even if the state is lost', async () => {
    const mark = { operation: 'plan-9', target: 'pve2', device: 'strip', outlet: '1', reason: 'dead', holdMs: 600_000 }
    const put = openBreadcrumbFolder(directory).put({
      ...mark,
      offAtWallMs: NOON.wallMs,
      bootId: NOON.bootId,
      offAtMonoMs: 1,
    })
    expect(put).toEqual({ ok: true })
    expect(await check()).toMatchObject({
      code: 1,
      out: expect.stringContaining('Outlet strip/1 was turned off for pve2'),
    })
  })
})
