import type { ParsedFile } from '../schema/configuration.ts'
import type { ConfigFinding } from './finding.ts'

/** Finds the expected senders whose every heartbeat would be refused, because there is nothing to authenticate them. */
export function checkHeartbeatCredentials({ deadman, hooks }: ParsedFile): ConfigFinding[] {
  if (hooks !== undefined) return []
  return deadman.expect.flatMap(({ name, token, alert }, index): ConfigFinding[] => {
    if (token !== undefined && alert === undefined) return []
    const message =
      alert === undefined
        ? `the heartbeats of ${name} would be refused without a token; set its \`token\`, or \`hooks.token\``
        : `the alert of ${name} arrives at /hooks/alertmanager, which is off without credentials; set \`hooks.token\``
    return [{ path: ['deadman', 'expect', index], message }]
  })
}
