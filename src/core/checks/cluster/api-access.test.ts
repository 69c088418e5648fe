import { expect, it } from 'vitest'
import { NOW } from '../../../../test/support/core/cluster/lab.ts'
import { activeAlertKeys, evaluateClusterFindings } from '../../../../test/support/core/cluster/run-checks.ts'

it('a response that was too large raises PveApiUnreadable', () => {
  const errors = { tasks: { at: NOW, code: 'too-large', sentence: 'Too large.' } } as const
  expect(activeAlertKeys(evaluateClusterFindings({ view: { errors } }))).toContain('PveApiUnreadable home/pve1')
})

const rejected = { errors: { status: { at: NOW, code: 'unauthorized', sentence: 'Rejected.' } } } as const

it('a token that every node rejects raises one alert, which names the command that replaces it', () => {
  const findings = evaluateClusterFindings({ view: rejected }).filter(({ name }) => name === 'PveApiUnreadable')
  expect(findings).toMatchObject([
    { subject: 'home', sentence: expect.stringContaining('setup proxmox --replace-token') },
  ])
})

it('a token that only one node rejects is a fault of that node', () => {
  const keys = activeAlertKeys(evaluateClusterFindings({ specs: { pve2: { view: rejected } } }))
  expect(keys.filter((key) => key.startsWith('PveApiUnreadable'))).toEqual(['PveApiUnreadable home/pve2'])
})
