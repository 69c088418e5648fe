import type { HeartbeatDriver } from '../ports/heartbeat.ts'
import type { ChannelDriver } from '../ports/notifier.ts'
import type { PowerDriver } from '../ports/power-device.ts'
import type { ProbeDriver } from '../ports/probe.ts'

/** The drivers that a configuration may use, keyed by name. The `app` layer supplies the real drivers. */
export type Registries = {
  readonly probes: Readonly<Record<string, ProbeDriver>>
  readonly drivers: Readonly<Record<string, PowerDriver>>
  readonly channels: Readonly<Record<string, ChannelDriver>>
  readonly heartbeats: Readonly<Record<string, HeartbeatDriver>>
}
