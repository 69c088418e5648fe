import { createHash } from 'node:crypto'
import type { Configuration } from '../../config/configuration.ts'
import { Secret } from '../../config/secret.ts'
import { isRecord } from '../../core/json.ts'

/** A longer list is compared as a whole. */
const MAX_NAMED_ENTRIES = 100
/** What may rightly differ from one machine to the next, wherever it stands. */
const OF_THE_MACHINE = /^(?:runsHere|sender)$|File$/

/**
 * A digest of each part of the configuration that should be the same on all instances, by its name in the file. Neither
 * secrets nor where they are kept go into it.
 */
export function digestsOf(configuration: Configuration): Record<string, string> {
  const { file, stateDirectory, http, log, history, netconsole, references, alerting, pair, ...shared } = configuration
  const { witnesses, aloneForMs, whenAlone, leaseMs } = pair ?? {}
  const sections = {
    ...shared,
    channels: alerting.channels,
    alerts: alerting.alerts,
    pair: { witnesses, aloneForMs, whenAlone, leaseMs },
  }
  return Object.fromEntries(
    Object.entries(sections)
      .flatMap(([section, value]) => partsOf(keyOf(section), value))
      .filter(([, value]) => value !== undefined)
      .map(([path, value]) => [path, digest(value)]),
  )
}

const keyOf = (field: string) => field.replace(/Ms$/, '')

function partsOf(section: string, value: unknown): [string, unknown][] {
  if (Array.isArray(value) && value.length <= MAX_NAMED_ENTRIES) {
    return value.map((entry, index) => [`${section}.${entry.name ?? entry.cluster ?? index}`, entry])
  }
  // The fields of `ups` are not its keys in the file.
  if (!isRecord(value) || section === 'ups') return [[section, value]]
  const fields = Object.entries(value).filter(([field]) => !OF_THE_MACHINE.test(field))
  return fields.map(([field, part]) => [`${section}.${keyOf(field)}`, part])
}

function digest(value: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify(comparable(value)))
    .digest('hex')
    .slice(0, 12)
}

function comparable(value: unknown): unknown {
  if (value instanceof Secret) return 'secret'
  if (Array.isArray(value)) return value.map(comparable)
  if (!isRecord(value)) return value
  const fields = Object.keys(value).filter((field) => value[field] !== undefined && !OF_THE_MACHINE.test(field))
  return fields.sort().map((field) => [field, comparable(value[field])])
}
