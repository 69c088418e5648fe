import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { findNetconsoleMatches } from '../../core/reboots/log-matches.ts'
import { parseNetconsoleDatagram, sanitizeKernelLine } from './datagram.ts'
import { FragmentAssembler } from './fragments.ts'

const extended = (text: string | Buffer) => {
  const datagram = parseNetconsoleDatagram(Buffer.from(text))
  if (datagram.kind !== 'extended') throw new TypeError('not extended')
  return datagram
}
const textsOf = (...datagrams: (string | Buffer)[]) => {
  const fragments = new FragmentAssembler()
  return datagrams.flatMap((text) => fragments.addDatagram(extended(text), 0))
}

describe('netconsole datagrams', () => {
  it('an extended datagram is formatted as the kernel prints it', () => {
    expect(textsOf('2,471,28773688,-;softdog: Initiating system reboot\n')).toEqual([
      '[   28.773688] softdog: Initiating system reboot',
    ])
    expect(textsOf('6,339,5140900,-;NET: Registered PF_INET\n SUBSYSTEM=net\n DEVICE=+net:eth0\n')).toEqual([
      '[    5.140900] NET: Registered PF_INET',
    ])
    expect(textsOf('6.14.8-2-pve,2,471,28773688,-,caller=T1;Kernel panic - not syncing: x')).toEqual([
      '[   28.773688] Kernel panic - not syncing: x',
    ])
  })

  it('a message from a program is not presented as a kernel message', () => {
    const [text = ''] = textsOf('12,471,28773688,-;Kernel panic - not syncing: x')
    expect(text).toBe('[   28.773688] (a program) Kernel panic - not syncing: x')
    expect(findNetconsoleMatches([text])).toEqual([])
    expect(findNetconsoleMatches(textsOf('2,471,28773688,-;Kernel panic - not syncing: x'))).toHaveLength(1)
  })

  it('a plain datagram yields each of its lines', () => {
    const lines = (text: string) => {
      const datagram = parseNetconsoleDatagram(Buffer.from(text))
      return datagram.kind === 'plain' ? datagram.lines : undefined
    }
    expect(lines('[   28.1] a\n[   28.2] b\n\n')).toEqual(['[   28.1] a', '[   28.2] b'])
    expect(lines('')).toEqual([])
    expect(lines('watchdog; 1,2,3')).toEqual(['watchdog; 1,2,3'])
  })

  it('any datagram yields single lines without control characters', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 2_000 }),
        fc.constantFrom('', '2,471,28773688,-;', '2,1,1,-,ncfrag=0/9;'),
        (bytes, begin) => {
          const datagram = parseNetconsoleDatagram(Buffer.concat([Buffer.from(begin), bytes]))
          const fragments = new FragmentAssembler()
          const lines =
            datagram.kind === 'plain'
              ? datagram.lines
              : [...fragments.addDatagram(datagram, 0), ...fragments.flush('all')]
          for (const line of lines) {
            expect(line).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u)
            expect(line.length).toBeLessThanOrEqual(1_024)
          }
        },
      ),
    )
    expect(sanitizeKernelLine('\u001b[2Jx\r\ny\u202e')).toBe(' [2Jx y')
  })
})

describe('fragmented messages', () => {
  const part = (offset: number, total: number, body: string, sequence = 416) =>
    `6,${sequence},1758426,-,ncfrag=${offset}/${total};${body}`

  it('fragments are reassembled even if they are reordered or duplicated', async () => {
    const body = 'the first chunk, the 2nd chunk, and ünïcode\n SUBSYSTEM=x'
    const bytes = Buffer.from(body)
    const cuts = fc.uniqueArray(fc.integer({ min: 1, max: bytes.length - 1 }), { maxLength: 6 })
    await fc.assert(
      fc.property(cuts, fc.array(fc.nat(99), { minLength: 7 }), (at, order) => {
        const borders = [0, ...at.toSorted((a, b) => a - b), bytes.length]
        const parts = borders.slice(1).map((to, index) => {
          const from = borders[index] ?? 0
          const header = Buffer.from(`6,416,1758426,-,ncfrag=${from}/${bytes.length};`)
          return Buffer.concat([header, bytes.subarray(from, to)])
        })
        const shuffled = parts.map((each, index) => [order[index], each] as const).sort(([a], [b]) => a - b)
        const once = shuffled.map(([, each]) => each)
        expect(textsOf(...once.slice(0, -1), ...once.slice(0, -1), ...once.slice(-1))).toEqual([
          '[    1.758426] the first chunk, the 2nd chunk, and ünïcode',
        ])
      }),
    )
  })

  it('a lost fragment is marked as a gap', () => {
    const fragments = new FragmentAssembler()
    expect(fragments.addDatagram(extended(part(5, 20, 'later')), 0)).toEqual([])
    expect(fragments.flush(999)).toEqual([])
    expect(fragments.flush(1_000)).toEqual(['[    1.758426]  [...] later [...]'])
    expect(fragments.pendingCount).toBe(0)
  })

  it('the number and size of incomplete messages are bounded', () => {
    const fragments = new FragmentAssembler()
    const given = Array.from({ length: 50 }, (_, index) =>
      fragments.addDatagram(extended(part(0, 900, 'a', index)), 0),
    ).flat()
    expect(given).toHaveLength(42)
    expect(fragments.pendingCount).toBe(8)
    expect(fragments.addDatagram(extended(part(0, 999_999, 'huge')), 0)).toEqual(['[    1.758426] huge'])
    expect(fragments.addDatagram(extended(part(5, 3, 'beyond')), 0)).toEqual(['[    1.758426] beyond'])
    expect(fragments.addDatagram(extended(part(0, 800, 'another', 49)), 0)).toHaveLength(2)
  })
})
