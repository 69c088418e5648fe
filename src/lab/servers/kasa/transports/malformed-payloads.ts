import type { MalformedResponseKind } from '../faults.ts'

/** Returns an invalid payload, which the transport then encrypts correctly. */
export function invalidPayload(kind: Extract<MalformedResponseKind, 'not-json' | 'not-an-object'>): string {
  return kind === 'not-json' ? '{"system":{"get_sysinfo":' : '"ok"'
}

export function corruptSignature(body: Buffer): Buffer {
  const corrupted = Buffer.from(body)
  corrupted[0] = (corrupted[0] ?? 0) ^ 0xff
  return corrupted
}
