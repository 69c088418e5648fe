import { createHash } from 'node:crypto'
import type { Configuration } from '../../config/configuration.ts'
import { Secret } from '../../config/secret.ts'
import { isRecord } from '../../core/json.ts'

/**
 * When instances compare their configurations, each entry of a list gets its own digest. A list longer than this gets a
 * single digest instead.
 */
const MAX_ITEM_DIGESTS = 100
/** Matches the configuration keys that may differ between instances. It applies at every nesting level. */
const MACHINE_SPECIFIC_KEYS = /^(?:runsHere|sender)$|File$/

/**
 * Returns digests of the settings that should be identical on all instances. The keys are paths in the configuration
 * file. Secrets and their locations are excluded.
 */
export function computeConfigDigests(configuration: Configuration): Record<string, string> {
  const { file, stateDirectory, runsIn, http, log, history, netconsole, references, alerting, pair, ...shared } =
    toReleasedShape(configuration)
  const { witnesses, aloneForMs, whenAlone, leaseMs } = pair ?? {}
  const sections = {
    ...shared,
    channels: alerting.channels,
    alerts: alerting.alerts,
    pair: { witnesses, aloneForMs, whenAlone, leaseMs },
  }
  return Object.fromEntries(
    Object.entries(sections)
      .flatMap(([section, value]) => splitSection(toConfigKey(section), value))
      .filter(([, value]) => value !== undefined)
      .map(([path, value]) => [path, digest(value)]),
  )
}

/**
 * Leaves out the defaults and derived fields that older versions do not have, so that the same file has the same digests
 * while the instances are upgraded one by one. test/released/pair-settings.test.ts fails if a field is missing here.
 */
function toReleasedShape({ undecidedRepairs, variables, ...configuration }: Configuration) {
  const { proxmox, ups, hosts } = configuration
  const isInCluster = (name: string) =>
    hosts.some((host) => host.name === name && proxmox.some(({ cluster }) => cluster === host.cluster))
  const poweredHosts = ups?.policy.hosts.map(({ hasOwnStartBy, ...plan }) => {
    if (hasOwnStartBy || plan.mac !== undefined || isInCluster(plan.host)) return plan
    // This `wake` follows from the host's `wakeOnLan`, which is compared under `hosts`.
    return { ...plan, startBy: plan.startBy.filter((method) => method !== 'wake') }
  })
  return {
    ...configuration,
    proxmox: proxmox.map((cluster) => ({ ...cluster, restart: cluster.restart || undefined })),
    ups: ups && {
      ...ups,
      staysUpByDefault: undefined,
      policy: { ...ups.policy, hosts: poweredHosts, stayUp: ups.staysUpByDefault ? undefined : ups.policy.stayUp },
    },
  }
}

const toConfigKey = (field: string) => field.replace(/Ms$/, '')

function splitSection(section: string, value: unknown): [string, unknown][] {
  if (Array.isArray(value) && value.length <= MAX_ITEM_DIGESTS) {
    return value.map((entry, index) => [`${section}.${entry.name ?? entry.cluster ?? index}`, entry])
  }
  // The `ups` section is compared as a whole, because its parsed fields differ from the keys in the configuration file.
  if (!isRecord(value) || section === 'ups') return [[section, value]]
  const fields = Object.entries(value).filter(([field]) => !MACHINE_SPECIFIC_KEYS.test(field))
  return fields.map(([field, fieldValue]) => [`${section}.${toConfigKey(field)}`, fieldValue])
}

function digest(value: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify(canonicalize(value)))
    .digest('hex')
    .slice(0, 12)
}

function canonicalize(value: unknown): unknown {
  if (value instanceof Secret) return 'secret'
  if (Array.isArray(value)) return value.map(canonicalize)
  if (!isRecord(value)) return value
  const fields = Object.keys(value).filter((field) => value[field] !== undefined && !MACHINE_SPECIFIC_KEYS.test(field))
  return fields.sort().map((field) => [field, canonicalize(value[field])])
}
