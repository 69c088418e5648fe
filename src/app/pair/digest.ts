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
  const { file, stateDirectory, runsIn, http, log, history, netconsole, references, ...portable } = configuration
  // `variables`, `undecidedRepairs` and `staysUpByDefault` say how the settings were written, and not what they are.
  const { variables, undecidedRepairs, alerting, ups, pair, ...shared } = portable
  const { witnesses, aloneForMs, whenAlone, leaseMs } = pair ?? {}
  const sections = {
    ...shared,
    ups: ups && { ...ups, staysUpByDefault: undefined },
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
