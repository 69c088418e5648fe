import { expect, it } from 'vitest'
import { ALERT_OBSERVATION_CODES } from '../../engine/alerting/deps.ts'
import { toStateMachineInput } from './observations.ts'

it('observations of the alert path fire or resolve watchdog alerts, and only internal errors are logged as errors', () => {
  const logged = ALERT_OBSERVATION_CODES.filter(
    (code) => toStateMachineInput({ code, sentence: 'Said.' }) === undefined,
  )
  expect(logged).toEqual(['alert-path-mistake'])
  const gone = toStateMachineInput({
    code: 'dead-letter-gone',
    channel: 'chat',
    sentence: 'No dead letter of chat is left.',
  })
  expect(gone).toMatchObject({ name: 'WatchdogDeadLetters', subject: 'chat', holds: false })
})
