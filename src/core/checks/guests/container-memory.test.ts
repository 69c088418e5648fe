import { expect, test } from 'vitest'
import { evaluateCheck, runReadingWithResponses } from '../../../../test/support/core/checks/scenario.ts'
import { ago, buildClusterViews, guest, NOW } from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import type { GuestResource } from '../../cluster/types.ts'
import { containerMemory, containerMemoryReading } from './container-memory.ts'

const ALERT = ['PveGuestMemoryStalled home/lxc/130']
const FULL = { vmid: 130, mem: 990, maxmem: 1000, swap: 500, maxswap: 500, diskread: 0, netout: 0 }
const READING = { diskread: 30e9 }
const pressure = (percent: number) => ({ pressurememoryfull: percent.toFixed(2) })

/** Reads the samples five minutes apart, and evaluates the check while its alert is open. */
function evaluate(samples: readonly object[], resource: Partial<GuestResource> = {}) {
  const cluster = { guests: [guest(130, 'pve1', { id: 'lxc/130', type: 'lxc', cpuRatio: 0.1, ...resource })] }
  const clusters = [buildClusterModel(buildClusterViews(cluster), NOW)]
  let value: unknown
  for (const [index, sample] of samples.entries()) {
    const context = { clusters, previous: value as never, now: ago(300 * (samples.length - index)) }
    const responses = { '/nodes/pve1/lxc': [{ ...FULL, ...sample }] }
    value = runReadingWithResponses(containerMemoryReading, responses, context).value
  }
  return evaluateCheck(containerMemory, {
    cluster,
    readings: [[containerMemoryReading, 'pve1', value]],
    open: [{ name: 'PveGuestMemoryStalled', subject: 'home/lxc/130', firing: true }],
  })
}

type Case = [title: string, samples: object[], resource?: Partial<GuestResource>]

test.each<Case>([
  ['waits for memory', [pressure(91)]],
  ['waits for memory that a tmpfs has taken', [{ ...pressure(91), mem: 100 }]],
  ['waits a little less for a moment', [pressure(91), pressure(30)]],
  ['thrashes on Proxmox VE 8', [{}, READING]],
  ['thrashes on a node without swap', [{}, { ...READING, swap: 0 }], { cpuRatio: 1 }],
])('a container that %s is stalled', (_, samples, resource) => {
  expect(evaluate(samples, resource).failing).toEqual(ALERT)
})

test.each<Case>([
  ['is full and reads a lot without waiting', [pressure(2), { ...READING, ...pressure(2) }]],
  ['waits now and then', [pressure(30)]],
  ['has recovered', [pressure(91), pressure(1)]],
  ['is full but reads nothing', [{}, {}]],
  ['reads a lot with memory to spare', [{}, { ...READING, mem: 500 }]],
  ['reads a lot with swap to spare', [{}, { ...READING, swap: 0 }]],
  ['serves the files that it reads', [{}, { ...READING, netout: 29e9 }]],
  ['is stopped', [pressure(91)], { status: 'stopped' }],
  ['is tagged no-alert', [pressure(91)], { tags: ['no-alert'] }],
])('a container that %s is not reported as stalled', (_, samples, resource) => {
  expect(evaluate(samples, resource)).toMatchObject({ failing: [], resolved: ALERT })
})

test('the first sample of a full container on Proxmox VE 8 neither raises nor ends the alert', () => {
  expect(evaluate([READING])).toMatchObject({ failing: [], resolved: [] })
})

test('a node without running containers is not asked for their memory', () => {
  expect(runReadingWithResponses(containerMemoryReading, {}).asked).toEqual([])
})
