import { stat } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { mapInSteps } from './event-loop.ts'

test('a timer that becomes due during a request or one of its steps runs before the next step', async () => {
  const order: string[] = []
  const workPastTimer = (name: string) => {
    order.push(name)
    setTimeout(() => order.push('timer'), 1)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5)
    return name.length
  }
  // The test continues in an I/O callback, as the handler of a request does.
  await stat(import.meta.filename)
  workPastTimer('request')
  expect(await mapInSteps(['first', 'second'], workPastTimer)).toEqual([5, 6])
  expect(order).toEqual(['request', 'timer', 'first', 'timer', 'second', 'timer'])
})
