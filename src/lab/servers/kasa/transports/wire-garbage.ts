import type { MalformedResponseKind } from '../faults.ts'

/** Returns an invalid payload, which the transport then encrypts correctly. */
export function invalidPayload(garbage: Extract<MalformedResponseKind, 'not-json' | 'not-an-object'>): string {
  return garbage === 'not-json' ? '{"system":{"get_sysinfo":' : '"ok"'
}

export function corruptSignature(body: Buffer): Buffer {
  const spoilt = Buffer.from(body)
  spoilt[0] = (spoilt[0] ?? 0) ^ 0xff
  return spoilt
}
