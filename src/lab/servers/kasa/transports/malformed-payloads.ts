import type { MalformedResponseKind } from '../faults.ts'

/**
 * Returns a response payload that is not a JSON object. The caller encrypts it normally, so the client can decrypt it
 * but fails to parse it.
 */
export function invalidPayload(kind: Extract<MalformedResponseKind, 'not-json' | 'not-an-object'>): string {
  return kind === 'not-json' ? '{"system":{"get_sysinfo":' : '"ok"'
}

export function corruptSignature(body: Buffer): Buffer {
  const corrupted = Buffer.from(body)
  corrupted[0] = (corrupted[0] ?? 0) ^ 0xff
  return corrupted
}
