import type { HeartbeatDriver } from '../driver.ts'
import { UptimeKuma } from './sender.ts'
import { schema, type UptimeKumaSettings } from './settings.ts'

/**
 * A Push monitor of Uptime Kuma. It is down once nothing came for its heartbeat interval and one second
 * (`bufferTime` in server/model/monitor.js of 2.5.3), so that a call a period would make an alarm of each one that is
 * late. Its push route has no limit of calls.
 */
export const uptimeKumaDriver = {
  type: 'uptime-kuma',
  schema,
  callsAPeriod: 3,
  maxPerMinute: 30,
  create: (name, settings) => new UptimeKuma(name, settings),
} satisfies HeartbeatDriver<UptimeKumaSettings> & { readonly schema: typeof schema }
