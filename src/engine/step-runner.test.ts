import { expect, test } from 'vitest'
import { ManualClock } from '../../test/support/engine/manual-clock.ts'
import { StepRunner } from './step-runner.ts'

function setUp(stepMs: number) {
  const clock = new ManualClock()
  const done: string[] = []
  let workedMs = 0
  const now = () => ({ ...clock.now(), monoMs: clock.now().monoMs + workedMs })
  function* work(...names: string[]) {
    for (const name of names) {
      workedMs += stepMs
      done.push(name)
      yield
    }
  }
  return { clock, done, work, runner: new StepRunner({ now, pace: 1, sleep: clock.sleep.bind(clock) }) }
}

test('quick work is done in one turn', () => {
  const { runner, work, done } = setUp(5)
  runner.run(work('a', 'b', 'c'))
  expect(done).toEqual(['a', 'b', 'c'])
})

test('slow work pauses after a step, and continues by itself', async () => {
  const { runner, work, done, clock } = setUp(50)
  runner.run(work('a', 'b', 'c'))
  expect(done).toEqual(['a'])
  await clock.advance(0)
  expect(done).toEqual(['a', 'b', 'c'])
})

test('new work waits for the rest of the earlier work', () => {
  const { runner, work, done } = setUp(50)
  runner.run(work('a', 'b'))
  runner.run(work('c', 'd'))
  expect(done).toEqual(['a', 'b', 'c'])
})

test('cancelled work does not continue', async () => {
  const { runner, work, done, clock } = setUp(50)
  runner.run(work('a', 'b'))
  runner.cancel()
  await clock.advance(0)
  expect(done).toEqual(['a'])
})
