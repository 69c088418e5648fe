import { expect, test, vi } from 'vitest'
import { sampleEvent } from '../../test/support/store/samples.ts'
import { type Log, logEvent } from './log.ts'

test('an event is logged with its code and with what it concerns', () => {
  const info = vi.fn()
  logEvent({ info } as unknown as Log, sampleEvent('Begun.', { severity: 'info', operation: 'i1' }))
  expect(info).toHaveBeenCalledWith({ code: 'host-down', host: 'pve1', operation: 'i1' }, 'Begun.')
})
