import { expect, it } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { NOW } from '../../../../test/support/core/cluster/lab.ts'
import { activeAlertKeys, evaluateClusterFindings } from '../../../../test/support/core/cluster/run-checks.ts'
import { checkAlertSummary } from '../catalog.ts'
import { apiAccess } from './api-access.ts'

it('a response that was too large raises PveApiUnreadable', () => {
  const errors = { tasks: { at: NOW, code: 'too-large', sentence: 'Too large.' } } as const
  expect(activeAlertKeys(evaluateClusterFindings({ view: { errors } }))).toContain('PveApiUnreadable home/pve1')
})

const rejected = { errors: { status: { at: NOW, code: 'unauthorized', sentence: 'Rejected.' } } } as const

it('a token that every node rejects raises one alert, which names the command that replaces it', () => {
  const findings = evaluateClusterFindings({ view: rejected }).filter(({ name }) => name === 'PveApiUnreadable')
  expect(findings).toMatchObject([
    { subject: 'home', sentence: expect.stringContaining('`proxmox-watchdog setup proxmox --replace-token`') },
  ])
})

it('a token that only one node rejects is a fault of that node', () => {
  const keys = activeAlertKeys(evaluateClusterFindings({ specs: { pve2: { view: rejected } } }))
  expect(keys.filter((key) => key.startsWith('PveApiUnreadable'))).toEqual(['PveApiUnreadable home/pve2'])
})

it('the nodes that rejected a deleted token first raise no alerts of their own, but one that has fired stays', () => {
  const open = ['pve1', 'pve2'].map((node) => ({
    name: 'PveApiUnreadable',
    subject: `home/${node}`,
    firing: node === 'pve2',
  }))
  expect(evaluateCheck(apiAccess, { cluster: { view: rejected }, open }).resolved).toEqual([
    'PveApiUnreadable home/pve1',
  ])
})

it('the title of a rejected token says what it stops', () => {
  expect(checkAlertSummary('PveApiUnreadable', 'home')).toBe(
    'Cluster home rejects the API token, so it is neither monitored nor recovered',
  )
})

it('a certificate that no node passes says what it stops, and that of one node does not', () => {
  const view = { errors: { status: { at: NOW, code: 'tls', sentence: 'Expired.' } } } as const
  const findSentence = (spec: Parameters<typeof evaluateClusterFindings>[0]) =>
    evaluateClusterFindings(spec).find(({ name }) => name === 'PveApiUnreadable')?.sentence
  expect(findSentence({ view })).toContain('all checks are blocked')
  expect(findSentence({ specs: { pve2: { view } } })).toMatch(/Expired\.$/)
})

it('a Backup Server that may be unreadable as a whole is not called partially monitored', () => {
  expect(checkAlertSummary('PbsUnwatched', 'vault')).toBe('The monitoring of Backup Server vault is failing')
})
