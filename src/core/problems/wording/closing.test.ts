import { expect, test } from 'vitest'
import { NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import type { AlertRole, Cause, ProblemMember } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'
import { buildClosingText } from './closing.ts'
import { buildResolutionSummary } from './resolution.ts'
import type { MessageContext } from './types.ts'

const CAUSE: Cause = {
  ...{ id: 'host/pve1', kind: 'host', origin: 'blackout', severity: 'critical', planned: false },
  ...{ title: 'pve1 is down', host: 'pve1', hosts: ['pve1'], sinceMs: NOON.wallMs },
}

function member(name: string, fields: Partial<ProblemAlert> = {}, role: AlertRole = 'effect'): ProblemMember {
  const alert = { name, summary: name, text: { finding: '' }, labels: {}, status: 'resolved', startsMs: 0, ...fields }
  return { role, alert: alert as ProblemAlert }
}

function close(members: readonly ProblemMember[], changes = {}) {
  const record = { key: 1, cause: CAUSE, members: [], guests: [], channels: {} }
  const ending = buildResolutionSummary({ state: healthySiteState(), now: NOON, clusters: [] }, record, members)
  const context = { record, members, nowMs: NOON.wallMs } as unknown as MessageContext
  return buildClosingText(context, { ...ending, ...changes }, false).lines
}

test('a closing message leaves out the symptoms that have ended, but not a failed backup', () => {
  const members = ['WatchdogDnsFailing', 'PveGuestDown', 'PveBackupFailed'].map((name) => member(name))
  expect(close(members)).toEqual(['Meanwhile:', '• PveBackupFailed (resolved)'])
})

test('a closing message does not repeat that the guest in its title is down', () => {
  const down = member('PveGuestLeftDown', { status: 'firing', labels: { guest: 'qemu/100' } })
  expect(close([down])).toEqual(['Still open:', '• PveGuestLeftDown'])
  expect(close([down], { calledDown: { guests: ['qemu/100'], sentences: [] } })).toEqual([])
})

test('a closing message counts the guests if more than five have the same alert', () => {
  const frozen = [1, 2, 3, 4, 5, 6].map((id) =>
    member('PveGuestFrozen', { status: 'firing', summary: `vm (${id}) is frozen`, labels: { guest: `qemu/${id}` } }),
  )
  expect(close(frozen)).toEqual(['Still open:', '• vm (1) is frozen (likewise 5 more guests)'])
})

test('a loss of quorum is listed once, although a node and its cluster both report it', () => {
  const lost = (summary: string, labels = {}) => member('PveQuorumLost', { status: 'firing', summary, labels })
  expect(close([lost('pve2', { node: 'pve2' }), lost('The cluster')])).toEqual(['Still open:', '• The cluster'])
})

test('a closing message keeps a reboot whose alert a later failure has ended', () => {
  const reboot = member('PveNodeRebooted', { labels: { node: 'pve1' } }, 'why')
  expect(close([reboot])[0]).toBe('pve1 probably lost power.')
  expect(close([reboot, reboot])[0]).toBe('pve1 rebooted unexpectedly 2 times.')
})
