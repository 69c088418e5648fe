import { expect, test } from 'vitest'
import { renderReport } from './report.ts'

test('the command under a risk says how many risks it accepts', () => {
  const risks = [
    { id: 'guest-stays-down', sentence: 'Nothing would start wiki.' },
    { id: 'guest-stays-down', sentence: 'Nothing would start mail.' },
    { id: 'no-card-reset', sentence: 'The network card of pve1 hung.' },
  ]
  const attention = risks.map(({ sentence }) => sentence)
  const lines = renderReport({ title: 'Report', attention, summary: [], unknown: [], ignored: [], risks }).split('\n')
  expect(lines.filter((line) => line.includes('To accept'))).toEqual([
    '  To accept these 2 risks: proxmox-watchdog alerts ignore guest-stays-down',
    '  To accept these 2 risks: proxmox-watchdog alerts ignore guest-stays-down',
    '  To accept this risk: proxmox-watchdog alerts ignore no-card-reset',
  ])
})
