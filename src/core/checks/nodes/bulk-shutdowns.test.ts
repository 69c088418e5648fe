import { expect, test } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { buildGuestConfig, guest, NOW_S, task } from '../../../../test/support/core/cluster/lab.ts'
import { bulkShutdowns } from './bulk-shutdowns.ts'

const minutesAgo = (minutes: number) => NOW_S - minutes * 60
const bulk = (minutes: number) => task('stopall', 'pve1', '', { startS: minutesAgo(minutes) })
const shutdown = (vmid: number, from: number, to?: number) =>
  task('qmshutdown', 'pve1', String(vmid), { startS: minutesAgo(from), endS: to && minutesAgo(to) })

const guests = [guest(100, 'pve1'), guest(101, 'pve1'), guest(102, 'pve2')]
const configs = { 'qemu/100': buildGuestConfig({ downS: 60 }), 'qemu/101': buildGuestConfig({ downS: 3_600 }) }
const STUCK = [bulk(31), shutdown(100, 31)]
const FIRING = [{ name: 'PveShutdownStuck', subject: 'home/pve1', firing: true }]
const evaluate = (cluster: object, open = []) =>
  evaluateCheck(bulkShutdowns, { cluster: { guests, configs, ...cluster }, open })

test.each([
  ['has waited for 29 minutes', false, [bulk(29), shutdown(100, 29)]],
  ['has waited for 31 minutes', true, STUCK],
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
