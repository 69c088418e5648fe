import { expect, test } from 'vitest'
import type { Backups } from '../../api/backups.ts'
import type { CheckResult } from '../../api/checks.ts'
import { createPainter } from '../text/paint.ts'
import { renderBackups } from './backups.ts'

const hoursAgo = (hours: number) => ({ at: '2026-01-01T00:00:00.000Z', agoMs: hours * 3_600_000 })
const guest = (vmid: number, more: Partial<Backups['guests'][number]>): Backups['guests'][number] => ({
  ...{ cluster: 'home', id: `qemu/${vmid}`, vmid, name: `vm${vmid}`, node: 'pve1', state: 'ok', jobs: [], runs: [] },
  ...more,
})
const DATASTORES: CheckResult = {
  ...{ source: 'vault', sourceKind: 'backup-server', name: 'pbs-datastores', title: 'Datastores', area: 'backups' },
  ...{ state: 'unknown', findings: [], rows: [], unwatched: [{ what: 'the datastores', why: 'vault is off.' }] },
}

test('`backups` lists the guests that need attention first, and says what it cannot check', () => {
  const overdue = guest(101, { state: 'overdue', sentence: 'It did not run.', advice: 'Run it now.' })
  const guests = [guest(100, { lastGood: hoursAgo(5) }), overdue]
  const jobs = [{ cluster: 'home', id: 'old', enabled: false, guests: 0, state: 'exempt' } as const]
  const text = renderBackups({ guests, jobs, checks: [DATASTORES] }, { paint: createPainter(false), columns: 80 })
  expect(text.replaceAll(/ +/g, ' ').split('\n')).toEqual([
    'GUEST NODE STATE LAST GOOD REMARKS',
    'vm101 (101) pve1 overdue - It did not run.',
    'vm100 (100) pve1 ok 5 h ago',
    'Overdue: Run it now.',
    '',
    'JOB STATE LAST RUN',
    'old disabled -',
    '',
    'Datastores on vault',
    'Cannot check the datastores. vault is off.',
  ])
})
