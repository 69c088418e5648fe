import { toAlertPolicy } from '../../../src/config/alerting.ts'
import { resolveConfiguration } from '../../../src/config/configuration.ts'
import { toPolicy } from '../../../src/config/policy.ts'
import { configurationSchema } from '../../../src/config/schema/configuration.ts'
import type { AlertPolicy, ReceiverPolicy } from '../../../src/core/alerts/policy.ts'
import type { HostPolicy, Policy } from '../../../src/core/state/policy.ts'
import type { UpsPolicy } from '../../../src/core/state/ups-policy.ts'
import { TEST_REGISTRIES } from './registries.ts'

// The defaults for tests are derived from this minimal configuration. Tests override only the values they need, so
// adding a configuration key does not break them. A test that needs `stayUp` or `ring: when-needed` turns it on.

const minimalFile = {
  hosts: [{ name: 'pve1', address: '192.0.2.1' }],
  ups: { units: [{ name: 'rack', server: '192.0.2.9' }], stayUp: false },
  alerts: { ring: 'critical' },
}
const parsedMinimalFile = configurationSchema(TEST_REGISTRIES).parse(minimalFile)
const { configuration } = resolveConfiguration(parsedMinimalFile, minimalFile, TEST_REGISTRIES)
const { hosts, ups, disabledAlerts: _, ...policy } = toPolicy(configuration)

export const DEFAULT_POLICY: Policy = { ...policy, hosts: [] }
export const DEFAULT_HOST = hosts[0] as HostPolicy
export const DEFAULT_UPS = ups as UpsPolicy
export const DEFAULT_ALERTING = configuration.alerting
export const DEFAULT_ALERT_POLICY: AlertPolicy = toAlertPolicy(DEFAULT_ALERTING, [])
export const DEFAULT_RECEIVER = DEFAULT_ALERT_POLICY.receivers[0] as ReceiverPolicy
