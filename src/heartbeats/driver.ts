import type { z } from 'zod'
import type { HeartbeatSender } from '../ports/heartbeat.ts'

/** One service that notices when we fall silent: what the registry of heartbeats is made of. */
export interface HeartbeatDriver<Settings> {
  readonly type: string
  /** A strict object without `name`, `type` and `every`, which belong to every heartbeat; every key described. */
  readonly schema: z.ZodObject
  /** How often it is called in what the configuration names as its period: 1 where missing. */
  readonly callsAPeriod?: number
  /** How many calls the service takes; where missing as many as the strictest of them. */
  readonly maxPerMinute?: number
  /** Nothing is sent yet, and no secret is revealed. */
  create(name: string, settings: Settings): HeartbeatSender
}
