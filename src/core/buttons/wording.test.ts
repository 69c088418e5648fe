import { expect, test } from 'vitest'
import { composeReportMessage } from '../alerts/delivery/compose.ts'
import { findAlertDefinition } from '../alerts/own/catalog.ts'
import type { GuestRemedy } from '../guests/remedies.ts'
import { formatCommands } from '../problems/wording/commands.ts'
import { describeRemedy } from './wording.ts'

function reword(line: string, order: GuestRemedy, { isOnlyGuest = true, named = [] } = {}) {
  const message = composeReportMessage({ id: '1', title: 'Down', lines: [line] }, { sender: 'test' }, 0)
  const target = { cluster: 'main', guest: 'qemu/100', node: 'pve1', identity: '' }
  const offer = { order, target, named, incidents: [1] }
  return describeRemedy(message, { isOffered: true, offer, guestName: 'web (100)', isOnlyGuest }).alerts[0]?.problem
    ?.lines
}

const getAdvice = (name: string) => findAlertDefinition(name)?.firstStep ?? ''

test.each([
  ['restart', getAdvice('PveApplicationDown')],
  ['start', getAdvice('PveGuestNotStarted')],
  ['start', getAdvice('PveHaError')],
  ['start', getAdvice('PveGuestLeftDown')],
  ['resume', formatCommands('To resume it, run `qm resume 100`.', true)],
] as const)('a message that can %s its guest points to the button instead of saying: %s', (order, advice) => {
  expect(advice).toContain('web UI')
  expect(reword(advice, order)).toEqual([expect.stringMatching(/^(?!.*web UI).*ress “.+” under this message/)])
})

test.each(['PveGuestDown', 'PveGuestStopped', 'PveGuestOffAfterReboot'])(
  'the advice of %s to start its guest points to the button',
  (name) => {
    const lines = reword(getAdvice(name), 'start')
    expect(lines).toEqual([expect.stringMatching(/^(?!.*in Proxmox).*ress “Start guest” under this message/)])
  },
)

test('a message about several guests keeps its advice, and says which guest the button is for', () => {
  const advice = getAdvice('PveApplicationDown')
  const named = [{ id: 'name-server', title: 'the name server' }]
  expect(reword(advice, 'restart', { isOnlyGuest: false, named })).toEqual([
    advice,
    '“Restart guest” under this message restarts web (100), which also interrupts the name server.',
  ])
})
