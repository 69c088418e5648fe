import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { Labels } from '../alert-catalog/types.ts'
import { computeFingerprint } from './fingerprint.ts'

/** A literal implementation of the definition: FNV-1a over UTF-8, with the names in byte order. */
function defined(labels: Labels): string {
  const names = Object.keys(labels).sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  let hash = 0xcbf2_9ce4_8422_2325n
  for (const name of names) {
    for (const byte of [...Buffer.from(name), 0xff, ...Buffer.from(labels[name] ?? ''), 0xff]) {
      hash = ((hash ^ BigInt(byte)) * 0x0000_0100_0000_01b3n) & 0xffff_ffff_ffff_ffffn
    }
  }
  return hash.toString(16).padStart(16, '0')
}

describe('fingerprints', () => {
  test('a fingerprint equals the one that Prometheus computes', () => {
    // These values come from model/signature_test.go in prometheus/common.
    expect(BigInt(`0x${computeFingerprint({})}`)).toBe(14_695_981_039_346_656_037n)
    const labels = { name: 'garland, briggs', fear: 'love is not enough' }
    expect(BigInt(`0x${computeFingerprint(labels)}`)).toBe(5_799_056_148_416_392_346n)
  })

  test('a fingerprint does not depend on the order of the labels', () => {
    expect(computeFingerprint({ a: '1', b: '2' })).toBe(computeFingerprint({ b: '2', a: '1' }))
    expect(computeFingerprint({ a: '1', b: '2' })).not.toBe(computeFingerprint({ a: '2', b: '1' }))
    expect(computeFingerprint({ ab: 'c' })).not.toBe(computeFingerprint({ a: 'bc' }))
  })

  test('a fingerprint follows the definition for arbitrary label text', async () => {
    const text = fc.oneof(fc.string(), fc.string({ unit: 'binary' }), fc.string({ unit: 'grapheme' }))
    // Include lone surrogates, because a payload may contain them.
    const odd = fc.array(fc.integer({ min: 0xd700, max: 0xe010 })).map((codes) => String.fromCharCode(...codes))
    const word = fc.oneof(text, odd)
    await fc.assert(
      fc.property(fc.dictionary(word, word, { maxKeys: 6 }), (labels) => {
        // Names that differ only in lone surrogates are equal in UTF-8, so their order is undefined.
        fc.pre(new Set(Object.keys(labels).map((name) => name.toWellFormed())).size === Object.keys(labels).length)
        const wellFormed = Object.fromEntries(
          Object.entries(labels).map(([name, value]) => [name.toWellFormed(), value]),
        )
        expect(computeFingerprint(labels)).toBe(defined(wellFormed))
      }),
      { numRuns: 500 },
    )
  })
})
