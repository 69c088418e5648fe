import { expect, test } from 'vitest'
import { healthySiteState } from '../../../test/faces/situation.ts'
import type { AlertRow } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import { buildProblemRows } from './problem-rows.ts'

const INTENDED_STOP = {
  id: 'alert/intended/main/1',
  kind: 'group',
  severity: 'warning',
  status: 'handled',
  title: 'nas (101) was stopped on purpose',
  since: { at: '2026-01-01T00:00:00.000Z', agoMs: 0 },
  downGuests: ['main/qemu/101'],
  consequences: [],
}

test.for([
  ['is only a notice', [1], 'info'],
  ['is a warning if something else has failed because of it', [1, 2], 'warning'],
] as const)('a guest that was stopped on purpose %s', ([, alerts, tone]) => {
  const status = { hosts: [], requests: [], problems: [{ ...INTENDED_STOP, alerts }] } as unknown as Status
  const now = { wallMs: Date.parse(INTENDED_STOP.since.at), bootId: 'boot', monoMs: 0 }
  expect(buildProblemRows(status, [], [], healthySiteState(), now)).toMatchObject([{ tone }])
})

test('"Ignore" and the runbook of a failing disk are about the disk, although its pool is more urgent', () => {
  const problem = { ...INTENDED_STOP, kind: 'alert', alerts: [2, 1], runbook: 'pvezfspooldegraded' }
  const status = { hosts: [], requests: [], problems: [problem] } as unknown as Status
  const alerts = [
    { id: 1, name: 'PveDiskFailing', ignorable: 'disk' },
    { id: 2, name: 'PveZfsPoolDegraded', ignorable: 'pool' },
  ] as unknown as AlertRow[]
  const now = { wallMs: Date.parse(INTENDED_STOP.since.at), bootId: 'boot', monoMs: 0 }
  expect(buildProblemRows(status, [], alerts, healthySiteState(), now)).toMatchObject([
    { runbook: 'pvediskfailing', subjectAlert: { id: 1, ignorable: 'disk' } },
  ])
})
