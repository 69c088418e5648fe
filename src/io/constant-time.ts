import { hash, timingSafeEqual } from 'node:crypto'

const digest = (text: string) => Buffer.from(hash('sha256', text))

/** Compares two secrets. They are hashed first, because `timingSafeEqual` requires inputs of equal length. */
export function constantTimeEquals(actual: string, expected: string): boolean {
  return timingSafeEqual(digest(actual), digest(expected))
}
