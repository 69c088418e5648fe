import { setImmediate as nextLoop } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { FifoLock } from './fifo-lock.ts'

const signal = () => new AbortController().signal

async function taken(turn: FifoLock, by: AbortSignal): Promise<() => void> {
  const release = await turn.acquire(by)
  if (typeof release === 'string') throw new Error(`a turn was expected, not ${release}`)
  return release
}

test('the lock admits one caller at a time, in order of arrival', async () => {
  const turn = new FifoLock()
  const order: number[] = []
  let inside = 0
  const visit = async (visitor: number) => {
    const release = await taken(turn, signal())
    inside += 1
    expect(inside).toBe(1)
    order.push(visitor)
    await nextLoop()
    inside -= 1
    release()
  }
  await Promise.all([1, 2, 3, 4].map(visit))
  expect(order).toEqual([1, 2, 3, 4])
})

test('a cancelled waiter passes the lock on only when its turn comes', async () => {
  const turn = new FifoLock()
  const release = await taken(turn, signal())
  const leaving = new AbortController()
  const second = turn.acquire(leaving.signal)
  let thirdIsIn = false
  const third = taken(turn, signal()).then((releaseThird) => {
    thirdIsIn = true
    releaseThird()
  })
  leaving.abort()
  expect(await second).toBe('aborted')
  await nextLoop()
  expect(thirdIsIn).toBe(false)
  release()
  await third
  expect(thirdIsIn).toBe(true)
})

test('the lock rejects an aborted caller and limits the queue length', async () => {
  const turn = new FifoLock()
  expect(await turn.acquire(AbortSignal.abort())).toBe('aborted')
  const release = await taken(turn, signal())
  const leaving = new AbortController()
  const crowd = Array.from({ length: 64 }, () => turn.acquire(leaving.signal))
  expect(await turn.acquire(signal())).toBe('crowded')
  leaving.abort()
  expect(new Set(await Promise.all(crowd))).toEqual(new Set(['aborted']))
  release()
  expect(await turn.acquire(signal())).toBeTypeOf('function')
})
