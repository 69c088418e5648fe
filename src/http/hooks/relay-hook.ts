import { relayRequest } from '../../api/hooks.ts'
import { bodyTooLargeMessage, validateInput } from '../responses.ts'
import type { Hook } from './hook.ts'
import { acceptedReply, errorReply } from './hook.ts'
import { parseBody } from './parse-body.ts'

const MAX_BODY_BYTES = 1024 * 1024

/**
 * Reports the delivery status of notifications to the peer alert relay. The peer calls this webhook to avoid sending a
 * notification that this relay has already sent.
 */
export const relayHook: Hook = {
  label: 'relay',
  methods: ['POST'],
  disabledMessage: 'No other relay is configured. To enable this route, set the shared token under `relay`.',
  maxBodyBytes: MAX_BODY_BYTES,
  isAuthorized: (auth, { authorization }) => auth.checkRelay?.(authorization),
  handle: ({ alerting, bytes, oversizedBody }) => {
    if (oversizedBody !== undefined) {
      const sentence = `${bodyTooLargeMessage(oversizedBody.size, oversizedBody.maxBytes)}.`
      return errorReply('too-large', sentence, 'too-large', { connection: 'close' })
    }
    const body = parseBody(bytes)
    if (!body.ok) return errorReply('bad-request', body.sentence, 'invalid')
    const parsed = validateInput(relayRequest, body.value)
    if (!parsed.ok) return errorReply('bad-request', parsed.sentence, 'invalid')
    return acceptedReply({ states: alerting.getEventDeliveryStates(parsed.value.keys) })
  },
}
