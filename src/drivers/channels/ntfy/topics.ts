import { randomBytes } from 'node:crypto'
import { MissingSecretError } from '../../../config/secret.ts'

export type Topic = string | { reveal(): string }

/** Returns a topic with 128 random bits, which needs no other protection. */
export const generateTopic = (): string => `watchdog-${randomBytes(16).toString('hex')}`

export const isGeneratedTopic = (topic: string): boolean => /^watchdog-[0-9a-f]{32}$/.test(topic)

/** Returns the name of a topic, or undefined if it is a secret that cannot be read. */
export function tryRevealTopic(topic: Topic | undefined): string | undefined {
  try {
    return typeof topic === 'string' ? topic : topic?.reveal()
  } catch (error) {
    if (error instanceof MissingSecretError) return undefined
    throw error
  }
}
