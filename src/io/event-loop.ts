import { setImmediate } from 'node:timers/promises'

/**
 * Lets the timers that are due run, such as that of a round. One `setImmediate` is not enough: after a request or another
 * timer, it resumes in the same turn of the event loop.
 */
export async function yieldToTimers(): Promise<void> {
  await setImmediate()
  await setImmediate()
}

/** Maps each item in its own turn of the event loop, so that a long computation does not delay a round. */
export async function mapInSteps<Item, Value>(items: readonly Item[], step: (item: Item) => Value): Promise<Value[]> {
  const values: Value[] = []
  for (const item of items) {
    await yieldToTimers()
    values.push(step(item))
  }
  if (items.length > 0) await yieldToTimers()
  return values
}
