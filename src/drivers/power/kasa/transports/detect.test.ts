import { expect, test } from 'vitest'
import { TransportDetector } from './detect.ts'
import { handshakeFailure } from './session.ts'

test.each([
  ['mismatch', ['klap', 'tpap', 'legacy']],
  ['foreign', ['klap', 'tpap', 'aes', 'legacy']],
] as const)('after a KLAP handshake that ends as %s, %j are tried', async (cause, expected) => {
  const tried: string[] = []
  const transports = ['klap', 'tpap', 'aes', 'legacy'].map((kind) => ({
    kind,
    exchange: async () => {
      tried.push(kind)
      return handshakeFailure(kind === 'klap' ? cause : kind === 'legacy' ? 'refused' : 'foreign', 'no')
    },
  }))
  await new TransportDetector(transports).exchange(() => '{}', new AbortController().signal)
  expect(tried).toEqual(expected)
})
