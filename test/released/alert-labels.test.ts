import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { BuiltInAlertName } from '../../src/core/alert-catalog/names.ts'
import { buildAlertLabels } from '../../src/core/alerts/own/build-update.ts'
import { AlertContext } from '../../src/core/alerts/own/condition.ts'
import { decide } from '../../src/core/decide.ts'
import { Draft } from '../../src/core/state/draft.ts'
import { NOON } from '../faces/clock.ts'
import { healthySiteState } from '../faces/situation.ts'
import { evaluateClusterFindings } from '../support/core/cluster/run-checks.ts'
import { SITUATIONS } from './alert-situations.ts'

// Routes and silences match on labels, so an alert may gain a label but never lose or change one. The file holds what the
// code of 0.10.0 produced for each alert and for alert-situations.ts. It is a record, so never edit it.

const observation = new AlertContext(new Draft(healthySiteState(), NOON), healthySiteState(), false)

function recorded(kind: 'subject' | 'situation') {
  const lines = readFileSync(new URL('alert-labels-abb7c6a.txt', import.meta.url), 'utf8').split('\n')
  return lines
    .filter((line) => line.startsWith(kind))
    .map((line) => {
      const [of = '', pairs = ''] = line.slice(kind.length + 1).split(' | ')
      const labels: Record<string, string> = Object.fromEntries(pairs.split(' ').map((pair) => pair.split('=')))
      return { name: labels.alertname as BuiltInAlertName, of, labels }
    })
}

describe('the labels of 0.10.0', () => {
  it.each(recorded('subject'))('$name about $of keeps its released labels', ({ name, of, labels }) => {
    expect(buildAlertLabels(observation, name, of)).toMatchObject(labels)
  })

  it.each(recorded('situation'))('$name keeps its released labels when $of', ({ of, labels }) => {
    const [spec = {}, clues] = SITUATIONS[of] ?? []
    const fired = evaluateClusterFindings(spec, [], clues).map((each) => ({
      ...buildAlertLabels(observation, each.name, each.subject),
      ...each.labels,
    }))
    expect(fired).toContainEqual(expect.objectContaining(labels))
  })
})

it('PveBackupFailed fires with the labels of both its guest and its node', () => {
  const [finding] = evaluateClusterFindings(SITUATIONS['a guest fails in a backup job']?.[0] ?? {})
  if (finding === undefined) throw new Error('the failed backup was not found')
  expect(decide(healthySiteState(), { kind: 'observed', ...finding }, NOON).incoming).toMatchObject([
    { status: 'firing', labels: { alertname: 'PveBackupFailed', cluster: 'home', guest: 'qemu/100', node: 'pve1' } },
  ])
})
