import { expect, test } from 'vitest'
import type { WhatIfResult } from '../../../src/core/what-if/types.ts'
import { isCephWritable } from '../../../src/lab/world/cluster/ha-recovery.ts'
import { applyLabAction, type Guest } from '../../../src/lab/world/index.ts'
import { MINUTE } from '../setup.ts'
import { LabSite } from './lab-site.ts'
import { randomScenario } from './random-cluster.ts'

const CLUSTERS = Number(process.env.WHAT_IF_CLUSTERS ?? 250)

/** Lets the host fail and come back, and lists everything that the prediction got wrong. */
function mistakesOf(site: LabSite, prediction: WhatIfResult): string[] {
  const { world, cluster } = site
  const mistakes: string[] = []
  const check = (what: string, predicted: unknown, real: unknown) => {
    if (predicted !== real) mistakes.push(`${what}: predicted ${predicted}, but it was ${real}`)
  }
  const others = cluster.nodes.filter(({ name, running }) => running && name !== prediction.host)
  const affected = cluster.guests.filter(({ node, running }) => running && node === prediction.host)
  check(
    'guests',
    prediction.guests
      .map(({ id }) => id)
      .sort()
      .join(),
    affected
      .map(({ id }) => id)
      .sort()
      .join(),
  )
  applyLabAction(world, { kind: 'hang', host: prediction.host })
  site.pass(30_000)
  check('quorum', prediction.quorum, others.some(({ quorate }) => quorate) ? 'holds' : 'lost')
  check('Ceph', prediction.ceph, cluster.cephFlags && (isCephWritable(cluster) ? 'writable' : 'blocked'))
  site.pass(10 * MINUTE)
  const quorumLine = prediction.lines.find(({ topic }) => topic === 'quorum')?.sentence ?? ''
  for (const { name, selfFenceCount = 0 } of others)
    check(`reset of ${name}`, quorumLine.includes(name), selfFenceCount > 0)
  const guestOf = (id: string) => cluster.guests.find((guest) => guest.id === id) as Guest
  for (const { id, outcome, target } of prediction.guests) {
    const { node } = guestOf(id)
    const running = guestOf(id).running && node !== prediction.host
    if (outcome !== 'uncertain') check(`${id} (${outcome}) runs`, outcome === 'restarts', running)
    if (outcome === 'restarts' && target !== undefined) check(`the node of ${id}`, target, node)
  }
  applyLabAction(world, { kind: 'heal', host: prediction.host })
  applyLabAction(world, { kind: 'hold-power-button', host: prediction.host })
  site.pass(MINUTE)
  applyLabAction(world, { kind: 'press-power-button', host: prediction.host })
  site.pass(10 * MINUTE)
  for (const { id, outcome } of prediction.guests) {
    if (outcome === 'waits' || outcome === 'stays-off')
      check(`${id} runs in the end`, outcome === 'waits', guestOf(id).running)
  }
  return mistakes
}

test('what happens to random clusters in the lab is what was predicted', () => {
  const reasons: string[] = []
  const outcomes: string[] = []
  const mistakes: string[] = []
  for (let seed = 1; seed <= CLUSTERS; seed += 1) {
    const scenario = randomScenario(seed)
    const site = new LabSite(scenario)
    const prediction = site.predict(scenario.fails)
    mistakes.push(...mistakesOf(site, prediction).map((mistake) => `seed ${seed}: ${mistake}`))
    reasons.push(...prediction.lines.map(({ sentence }) => sentence))
    outcomes.push(...prediction.guests.map(({ outcome }) => outcome))
  }
  expect(mistakes).toEqual([])
  // A prediction that is always uncertain is never wrong, and a generator that avoids a cause proves nothing about it.
  const countOf = (outcome: string) => outcomes.filter((each) => each === outcome).length
  expect(countOf('uncertain')).toBeLessThan(0.15 * (countOf('restarts') + countOf('not-restarted')))
  const causes = [
    ...['is not replicated', 'has no replica', 'would start from a replica', 'lacks storage', 'is not active'],
    ...['lacks the bridge', 'lacks the mapped resource', 'local device', 'bind mount', 'less memory'],
    ...[
      'allows it only on',
      'prevents it from sharing a node',
      'HA is disarmed',
      'Ceph would block',
      'reset',
      'HA does not take that into account',
    ],
  ]
  expect(causes.filter((cause) => !reasons.some((sentence) => sentence.includes(cause)))).toEqual([])
})
