import { expect, it } from 'vitest'
import { ALERT_OBSERVATIONS } from '../../engine/alerting/parts.ts'
import { observationToInput } from './observed.ts'

it('observations of the alert path fire or resolve watchdog alerts, and only internal errors are logged as errors', () => {
  const logged = ALERT_OBSERVATIONS.filter((code) => observationToInput({ code, sentence: 'Said.' }) === undefined)
  expect(logged).toEqual(['alert-path-mistake'])
  const gone = observationToInput({
    code: 'dead-letter-gone',
    channel: 'chat',
    sentence: 'No dead letter of chat is left.',
  })
  expect(gone).toMatchObject({ name: 'WatchdogDeadLetters', subject: 'chat', holds: false })
})
