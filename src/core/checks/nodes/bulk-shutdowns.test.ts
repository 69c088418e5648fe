import { expect, test } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { buildGuestConfig, guest, lrm, NOW_S, task } from '../../../../test/support/core/cluster/lab.ts'
import { bulkShutdowns } from './bulk-shutdowns.ts'

const minutesAgo = (minutes: number) => NOW_S - minutes * 60
const bulk = (minutes: number) => task('stopall', 'pve1', '', { startS: minutesAgo(minutes) })
const shutdown = (vmid: number, from: number, to?: number) =>
  task('qmshutdown', 'pve1', String(vmid), { startS: minutesAgo(from), endS: to && minutesAgo(to) })

const guests = [guest(100, 'pve1'), guest(101, 'pve1'), guest(102, 'pve2')]
const configs = { 'qemu/100': buildGuestConfig({ downS: 60 }), 'qemu/101': buildGuestConfig({ downS: 3_600 }) }
const STUCK = [bulk(16), shutdown(100, 16)]
const FIRING = [{ name: 'PveShutdownStuck', subject: 'home/pve1', firing: true }]
const evaluate = (cluster: object, open = []) =>
  evaluateCheck(bulkShutdowns, { cluster: { guests, configs, ...cluster }, open })

test.each([
  ['has waited for 14 minutes', false, [bulk(14), shutdown(100, 14)]],
  ['has waited for 16 minutes', true, STUCK],
  ['has reached a guest recently', false, [bulk(90), shutdown(100, 5)]],
  ['has stopped another guest recently', false, [bulk(40), shutdown(100, 40), shutdown(101, 40, 5)]],
  ['is within the guest’s down=', false, [bulk(59), shutdown(101, 59)]],
  ['is past the guest’s down=', true, [bulk(61), shutdown(101, 61)]],
  ['waits for a guest that the owner has tried to shut down again', true, [...STUCK, shutdown(100, 3, 2)]],
  ['waits while another node stops a guest', true, [...STUCK, { ...shutdown(102, 3, 2), node: 'pve2' }]],
  ['was started a second time', true, [...STUCK, bulk(2), shutdown(100, 2)]],
  ['has no task for any guest', true, [bulk(61)]],
  ['is left over from an earlier boot', false, [bulk(10_000)]],
])('a bulk shutdown that %s is stuck: %s', (_, isStuck, tasks) => {
  expect(evaluate({ tasks }).failing).toEqual(isStuck ? ['PveShutdownStuck home/pve1'] : [])
})

test('a stuck bulk shutdown names only the guest that it waits for', () => {
  expect(evaluate({ tasks: STUCK }).observations[0]?.sentence).toContain('It is waiting for g100 (100).')
})

test('a stuck bulk shutdown is reported on the last node of a cluster, which has no quorum', () => {
  const specs = { pve1: { sees: ['pve1'] }, pve2: { noReply: true }, pve3: { noReply: true } }
  expect(evaluate({ tasks: STUCK, specs }).observations[0]?.sentence).toContain('g100 (100)')
})

test('an outdated list of tasks neither raises nor ends the alert about a bulk shutdown', () => {
  const outdated = { nodes: ['pve1'], specs: { pve1: { ageS: 900 } } }
  expect(evaluate({ ...outdated, tasks: STUCK }).failing).toEqual([])
  expect(evaluate(outdated, FIRING).resolved).toEqual([])
})

test('the alert about a bulk shutdown ends only with that task', () => {
  expect(evaluate({ tasks: [...STUCK, shutdown(101, 3, 2)] }, FIRING).resolved).toEqual([])
  expect(evaluate({}, FIRING).resolved).toEqual(['PveShutdownStuck home/pve1'])
})

const HA_IDS = Array.from({ length: 30 }, (_, index) => 200 + index)
const endedBulk = (from: number, to: number) => ({ ...bulk(from), endS: minutesAgo(to), status: 'OK' })
const HA_STUCK = [endedBulk(18, 16), shutdown(200, 16)]
/** Guests 200 to 229 are HA's, and pve1's local resource manager is in the given mode. */
const withHa = (mode: string, tasks: readonly object[], state = 'started') => ({
  tasks,
  guests: [...guests, ...HA_IDS.map((vmid) => guest(vmid, 'pve1'))],
  configs: { ...configs, 'qemu/201': buildGuestConfig({ downS: 1_500 }) },
  ha: {
    lrms: [{ ...lrm('pve1', 'active'), mode }, lrm('pve2'), lrm('pve3')],
    services: HA_IDS.map((vmid) => ({ sid: `vm:${vmid}`, node: 'pve1', state })),
  },
})
const manyShutdowns = (from: number, to: number) => HA_IDS.slice(2).map((vmid) => shutdown(vmid, from, to))

test.each([
  ['has waited for 16 minutes in a reboot', true, 'restart', HA_STUCK],
  ['has waited for 16 minutes in a shutdown', true, 'shutdown', HA_STUCK],
  ['has waited for 14 minutes after a slow bulk shutdown', false, 'restart', [endedBulk(28, 14), shutdown(200, 14)]],
  ['has stopped another guest recently', false, 'restart', [...HA_STUCK, shutdown(202, 16, 5)]],
  ['is within the guest’s down=', false, 'restart', [endedBulk(24, 24), shutdown(201, 24)]],
  ['waits for a guest that the owner has tried again', true, 'restart', [...HA_STUCK, shutdown(200, 3, 2)]],
  ['was already waiting when the reboot began', true, 'restart', [endedBulk(17, 16), shutdown(200, 90)]],
  ['was already waiting when the reboot began just now', false, 'restart', [endedBulk(3, 2), shutdown(200, 90)]],
  [
    'was already waiting for a hard stop',
    true,
    'restart',
    [endedBulk(17, 16), { ...shutdown(200, 20), type: 'qmstop' }],
  ],
  ['has pushed the bulk shutdown out of the list', true, 'restart', [shutdown(200, 18), ...manyShutdowns(18, 16)]],
  ['is slowly working through many guests', false, 'restart', [shutdown(200, 25), ...manyShutdowns(10, 2)]],
  ['stops a guest after the owner’s bulk shutdown', false, 'active', HA_STUCK],
  ['is restarted by a package update', false, 'restart', [shutdown(200, 16)]],
  ['is restarted a day after a bulk shutdown', false, 'restart', [endedBulk(1_440, 1_439), shutdown(200, 16)]],
  ['is restarted on a node with many old tasks', false, 'restart', [shutdown(200, 16), ...manyShutdowns(600, 599)]],
  ['has no task, unlike a guest outside HA', false, 'restart', [endedBulk(18, 16), shutdown(100, 16)]],
])('a node whose HA manager %s is stuck: %s', (_, isStuck, mode, tasks) => {
  expect(evaluate(withHa(mode, tasks)).failing).toEqual(isStuck ? ['PveShutdownStuck home/pve1'] : [])
})

test('a shutdown that is stuck at a guest of HA names it, and its alert ends only with that task', () => {
  expect(evaluate(withHa('restart', HA_STUCK)).observations[0]?.sentence).toContain('It is waiting for g200 (200).')
  expect(evaluate(withHa('restart', [...HA_STUCK, shutdown(202, 3, 2)]), FIRING).resolved).toEqual([])
  expect(evaluate(withHa('restart', [endedBulk(18, 16), shutdown(200, 16, 1)]), FIRING).resolved).toHaveLength(1)
})

test('a bulk shutdown neither waits for HA’s guests nor makes progress with them', () => {
  const sentence = (tasks: readonly object[], state?: string) =>
    evaluate(withHa('active', tasks, state)).observations[0]?.sentence
  expect(sentence([...STUCK, shutdown(201, 5), shutdown(202, 3, 2)])).toContain('It is waiting for g100 (100).')
  expect(sentence([bulk(61)])).toContain('It is waiting for g100 (100) and g101 (101).')
  expect(sentence([bulk(16), shutdown(200, 16)], 'ignored')).toContain('It is waiting for g200 (200).')
})
