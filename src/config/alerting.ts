import type { ParsedChannel } from './schema/channels.ts'
import type { ParsedFile } from './schema/configuration.ts'

/** The alert path as it was configured. `settings` are the output of the integration's own schema. */
export type AlertingConfiguration = Pick<ParsedFile, 'alerts' | 'hooks' | 'relay'> & {
  readonly channels: readonly ChannelConfiguration[]
  readonly heartbeats: readonly HeartbeatConfiguration[]
  readonly expectations: ParsedFile['deadman']['expect']
}

export type ChannelConfiguration = ParsedChannel & { readonly settings: unknown }
export type HeartbeatConfiguration = Readonly<ReturnType<typeof heartbeatOf>>
export type HooksConfiguration = NonNullable<ParsedFile['hooks']>

export function resolveAlerting({
  channels,
  alerts,
  hooks,
  relay,
  heartbeats,
  deadman,
}: ParsedFile): AlertingConfiguration {
  return {
    channels: channels.map(channelOf),
    alerts,
    hooks,
    relay,
    heartbeats: heartbeats.map(heartbeatOf),
    expectations: deadman.expect,
  }
}

function channelOf(parsed: unknown): ChannelConfiguration {
  const { name, type, local, rate, ...settings } = parsed as ParsedChannel
  return { name, type, local, rate, settings }
}

function heartbeatOf(parsed: unknown) {
  const { name, type, every, ...settings } = parsed as { name: string; type: string; every: number }
  return { name, type, everyMs: every, settings: settings as unknown }
}
