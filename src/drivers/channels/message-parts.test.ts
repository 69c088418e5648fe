import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  failureWithProgress,
  isAllSent,
  NO_PROGRESS,
  type PostResult,
  packIntoGroups,
  readProgress,
  sendParts,
  serializeProgress,
  sizePerAlert,
} from './message-parts.ts'
import { sendFailure } from './outcome.ts'

const PARTS = [
  { alertCount: 2, body: 'a' },
  { alertCount: 1, body: 'b' },
  { alertCount: 3, body: 'c' },
]
const signal = new AbortController().signal

function way(own: { timeLimitMs?: number; now?: () => number; signal?: AbortSignal } = {}) {
  return { timeLimitMs: 1000, signal, now: () => 0, ...own }
}

describe('sending in parts', () => {
  it('parts are sent in order and counted', async () => {
    const sent: string[] = []
    const end = await sendParts(
      PARTS,
      NO_PROGRESS,
      async (body, index) => {
        sent.push(`${index}${body}`)
        return { ok: true, id: body }
      },
      way(),
    )
    expect(sent).toEqual(['0a', '1b', '2c'])
    expect(end).toEqual({ progress: { alerts: 6, ids: ['a', 'b', 'c'] } })
    expect(isAllSent(end.progress, 6)).toBe(true)
  })

  it('sending resumes at the part that failed', async () => {
    const end = await sendParts(
      PARTS,
      NO_PROGRESS,
      async (body): Promise<PostResult> => {
        return body === 'b' ? sendFailure('server-error', 'later', 'no') : { ok: true, id: body }
      },
      way(),
    )
    expect(end.progress).toEqual({ alerts: 2, ids: ['a'] })
    const stopped = failureWithProgress(end.failure!, end.progress)
    const before = readProgress(stopped.progress)
    expect(before).toEqual(end.progress)
    const indexes: number[] = []
    await sendParts(
      PARTS.slice(1),
      before,
      async (body, index) => {
        indexes.push(index)
        return { ok: true, id: body }
      },
      way(),
    )
    expect(indexes).toEqual([1, 2])
  })

  it('a part is not rendered until it is due', async () => {
    let made = 0
    function* parts() {
      for (const part of PARTS) {
        made += 1
        yield part
      }
    }
    await sendParts(parts(), NO_PROGRESS, async () => sendFailure('server-error', 'later', 'no'), way())
    expect(made).toBe(1)
  })

  it('a short rate limit is waited out, and a long one is left to the outbox', async () => {
    const post = (rateLimitWaitMs: number) => async (body: string) => ({ ok: true, id: body, rateLimitWaitMs }) as const
    expect(await sendParts(PARTS, NO_PROGRESS, post(1), way())).toMatchObject({ progress: { alerts: 6 } })
    const end = await sendParts(PARTS, NO_PROGRESS, post(1234.5), way())
    expect(end).toMatchObject({
      progress: { alerts: 2 },
      failure: { code: 'rate-limited', retryAdvice: 'later', retryAfterMs: 1235, mayHaveArrived: false },
    })
    // There is no wait after the last part.
    expect((await sendParts(PARTS.slice(2), NO_PROGRESS, post(99_999), way())).failure).toBeUndefined()
  })

  it('no further post starts after the time limit or an abort', async () => {
    let now = 0
    const slow = async (body: string) => {
      now += 1001
      return { ok: true, id: body } as const
    }
    const end = await sendParts(PARTS, NO_PROGRESS, slow, way({ now: () => now }))
    expect(end).toMatchObject({ progress: { alerts: 2 }, failure: { code: 'timeout', retryAfterMs: 0 } })
    const abort = new AbortController()
    const aborting = async (body: string) => {
      abort.abort()
      return { ok: true, id: body, rateLimitWaitMs: body === 'b' ? 900 : 0 } as const
    }
    const given = await sendParts(PARTS, NO_PROGRESS, aborting, way({ signal: abort.signal }))
    expect(given).toMatchObject({ progress: { alerts: 2 }, failure: { code: 'aborted' } })
    const resting = await sendParts(PARTS.slice(1), NO_PROGRESS, aborting, way({ signal: abort.signal }))
    expect(resting).toMatchObject({ progress: { alerts: 1 }, failure: { code: 'aborted' } })
  })
})

describe('progress', () => {
  it.each([undefined, '', '{', 'null', '[]', '{"alerts":-1,"ids":[]}', '{"alerts":1.5,"ids":[]}', '{"alerts":1}'])(
    'the invalid progress %j means that nothing was sent',
    (text) => expect(readProgress(text)).toEqual(NO_PROGRESS),
  )

  it('progress is written only after a post was sent', () => {
    expect(serializeProgress(NO_PROGRESS)).toBeUndefined()
    const failure = sendFailure('server-error', 'later', 'no')
    expect(failureWithProgress(failure, NO_PROGRESS)).toEqual(failure)
    const some = { alerts: 1, ids: ['a'] }
    expect(readProgress(failureWithProgress(failure, some).progress)).toEqual(some)
    expect(failureWithProgress(sendFailure('not-found', 'anew', 'gone'), some).progress).toBeUndefined()
  })

  it('a message without alerts is complete after one post', () => {
    expect(isAllSent(NO_PROGRESS, 0)).toBe(false)
    expect(isAllSent({ alerts: 0, ids: ['a'] }, 0)).toBe(true)
  })
})

describe('packing', () => {
  it('packing keeps the order, loses nothing and gives the same groups when resumed', async () => {
    const limits = { count: 4, size: 10, measureSize: (size: number) => size }
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 12 })), (sizes) => {
        const groups = [...packIntoGroups(sizes, limits)]
        expect(groups.flat()).toEqual(sizes)
        let from = 0
        for (const [index, group] of groups.entries()) {
          expect(group.length).toBeLessThanOrEqual(4)
          if (group.length > 1) expect(group.reduce((sum, size) => sum + size, 0)).toBeLessThanOrEqual(10)
          expect([...packIntoGroups(sizes.slice(from), limits)]).toEqual(groups.slice(index))
          from += group.length
        }
      }),
    )
  })

  it('the size per alert stays within its bounds', () => {
    const bounds = { total: 100, min: 10, max: 60 }
    expect([0, 1, 2, 5, 1000].map((alerts) => sizePerAlert(alerts, bounds))).toEqual([60, 60, 50, 20, 10])
  })
})
