import { isRecord } from '../../core/json.ts'
import { HIDDEN } from '../../core/support/field-rules.ts'
import { PROBE, STAGE_NAME } from '../../core/support/state-fields.ts'
import { REGISTRIES } from '../registry.ts'

/** The settings that hold a name or an address, which is exported as a pseudonym. */
const NAME_SETTINGS: ReadonlySet<string> = new Set(
  'address cluster device endpoint host hosts label name node outlet runsIn server shedTags units ups url'.split(' '),
)
/** The settings for which the schema allows only a few fixed words. */
const CHOICE_SETTINGS: ReadonlySet<string> = new Set(
  `drain kind localDisks mode onBatteryWhen onHungReboot onWedged protocol proves sends severity shutdownBy startBy
  transport twoNodes undecidedRepairs unmovableGuests whenAlone`.split(/\s+/),
)
/** The settings that name one of the drivers. */
const DRIVER_SETTINGS: ReadonlySet<string> = new Set(['driver', 'type'])
const DRIVER_NAMES: ReadonlySet<string> = new Set(Object.values(REGISTRIES).flatMap(Object.keys))
/** The numbers that are exported, besides the thresholds. Any other may identify an account, as a chat ID does. */
const NUMBER_SETTINGS = /(?:Ms|Bytes|Percent|Watts|Threshold|Port)$|^max[A-Z]|^(?:port|timeout|count|witnesses)$/
/** Nothing inside these is exported, because they hold credentials or values under keys that the owner chose. */
const PRIVATE_SECTIONS: ReadonlySet<string> = new Set(['headers', 'options', 'env', 'labels', 'openId', 'tls'])

/**
 * Yields the configuration as JSON. A setting that is not allowed above is shown as `(hidden)`, so the value of a new
 * setting is never exported by accident.
 */
export function* writeConfiguration(
  value: unknown,
  replace: (name: string) => string,
  path: readonly string[] = [],
): Generator<string> {
  const key = path.at(-1) ?? ''
  if (PRIVATE_SECTIONS.has(key)) yield JSON.stringify(HIDDEN)
  else if (Array.isArray(value)) {
    yield '['
    for (const [index, item] of value.entries()) {
      if (index > 0) yield ','
      yield* writeConfiguration(item, replace, path)
    }
    yield ']'
  } else if (isSection(value)) {
    yield '{'
    const settings = Object.entries(value).filter(([, setting]) => setting !== undefined)
    for (const [index, [name, setting]] of settings.entries()) {
      yield `${index > 0 ? ',' : ''}${JSON.stringify(name)}:`
      yield* writeConfiguration(setting, replace, [...path, name])
    }
    yield '}'
  } else if (path[0] === 'thresholds' && typeof value === 'number') yield JSON.stringify(value)
  else if (isBuiltInName(value, path)) yield JSON.stringify(value)
  else yield JSON.stringify(selectValue(value, key, replace))
}

/** Probes and the default stage are named by the program. */
function isBuiltInName(value: unknown, path: readonly string[]): boolean {
  if (typeof value !== 'string' || path.at(-1) !== 'name') return false
  if (path.at(-2) === 'stages') return STAGE_NAME(value) === 'code'
  return path.at(-2) === 'channels' && path[0] !== 'alerting' && PROBE(value) === 'code'
}

/** A secret is an instance of a class, so it is never taken for a section. */
function isSection(value: unknown): value is Record<string, unknown> {
  return isRecord(value) && Object.getPrototypeOf(value) === Object.prototype
}

function selectValue(value: unknown, key: string, replace: (name: string) => string): unknown {
  if (typeof value === 'boolean' || (typeof value === 'number' && NUMBER_SETTINGS.test(key))) return value
  if (typeof value !== 'string') return HIDDEN
  if (DRIVER_SETTINGS.has(key) && DRIVER_NAMES.has(value)) return value
  if (CHOICE_SETTINGS.has(key)) return value
  return NAME_SETTINGS.has(key) ? replace(value) : HIDDEN
}
