import { expect, test } from 'vitest'
import { composeReportMessage } from '../alerts/delivery/compose.ts'
import { findAlertDefinition } from '../alerts/own/catalog.ts'
import { adviseResume } from '../checks/guests/resume-advice.ts'
import { adviseOrder } from '../guards/advice.ts'
import type { GuestRemedy } from '../guests/remedies.ts'
import { formatMessageLines } from '../problems/wording/commands.ts'
import { formatWords, type Words } from '../words.ts'
import { describeButtons } from './wording.ts'

function reword(line: Words, order: GuestRemedy, { isOnlyGuest = true, named = [] } = {}) {
  const message = composeReportMessage(
    { id: '1', title: 'Down', lines: formatMessageLines([line], true) },
    { sender: 'test' },
    0,
  )
  const target = { cluster: 'main', guest: 'qemu/100', node: 'pve1', identity: '' }
  const offer = { order, target, named, incidents: [1] }
  const choice = { isOffered: true, offer, guestName: 'web (100)', isOnlyGuest } as const
  return describeButtons({ message, wording: [[line]], hasPage: true }, [offer], choice).alerts[0]?.problem?.lines
}

const getAdvice = (name: string) => findAlertDefinition(name)?.firstStep ?? ''

test.each([
  ['restart', getAdvice('PveApplicationDown')],
  ['start', getAdvice('PveGuestNotStarted')],
  ['start', getAdvice('PveHaError')],
  ['start', getAdvice('PveGuestLeftDown')],
  ['resume', adviseResume(100)],
] as const)('a message that can %s its guest points to the button instead of saying: %j', (order, advice) => {
  expect(formatMessageLines([advice], true)[0]).toContain('web UI')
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
    formatWords(advice),
    '“Restart guest” under this message restarts web (100), which also interrupts the name server.',
  ])
})

test('the button that resumes a VM does not take the place of the advice to resume a host', () => {
  const advice = adviseOrder('Restart it by hand, or', { kind: 'resume', target: 'pve1' })
  expect(reword(advice, 'resume')).toEqual([
    'Restart it by hand, or press “Resume” for pve1 in the web UI.',
    '“Resume VM” under this message resumes web (100).',
  ])
})
