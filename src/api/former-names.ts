import { isRecord } from '../core/json.ts'

/** Maps the path of each renamed field to its former name. In a path, `[]` stands for every item of a list. */
type LegacyFieldNames = Readonly<Record<string, string>>

const OPERATION_FIELDS = { operation: 'intent' }
const POWER_FIELDS = { operations: 'plans', requests: 'claims' }
const EVENT_LIST_FIELDS = { 'events[].operation': 'intent' }

/**
 * The JSON fields that were renamed after a release. Each key is the API route or offline CLI command that outputs the
 * fields. All other code uses only the current names.
 */
export const LEGACY_FIELD_NAMES: Readonly<Record<string, LegacyFieldNames>> = {
  status: {
    ...POWER_FIELDS,
    ...EVENT_LIST_FIELDS,
    brokenProbes: 'brokenChannels',
    'hosts[].probes': 'channels',
    'references[].probes': 'channels',
    'health.proved.healthy': 'well',
  },
  host: { ...POWER_FIELDS, 'host.probes': 'channels' },
  health: { 'proved.healthy': 'well' },
  events: EVENT_LIST_FIELDS,
  stream: OPERATION_FIELDS,
  orders: OPERATION_FIELDS,
  alerts: { 'alerts[].notified': 'told' },
  alert: { 'alert.notified': 'told', inhibits: 'folded' },
  nodeWatchdog: { request: 'wish' },
  nodeWatchdogWork: { request: 'wish' },
  ups: { 'outage.stage': 'phase', 'ended[].stage': 'phase' },
  'plan --json': { events: 'tells', ...EVENT_LIST_FIELDS },
  'alertmanager check --json': {
    'routes.deadMan[].notifies': 'tellsSomebody',
    'routes.critical[].notifies': 'tellsSomebody',
  },
}

/**
 * Returns a copy of `value` in which each renamed field appears under both its current and its former name. `source` is
 * a key of `LEGACY_FIELD_NAMES`. The aliases keep existing scripts working. They also let the CLI parse responses from
 * an older daemon.
 */
export function withLegacyFieldAliases<Value>(source: string, value: Value): Value {
  return Object.entries(LEGACY_FIELD_NAMES[source] ?? {}).reduce(
    (result, [path, formerName]) => addFieldAlias(result, path.replaceAll('[]', '').split('.'), formerName) as Value,
    value,
  )
}

function addFieldAlias(value: unknown, path: readonly string[], formerName: string): unknown {
  if (Array.isArray(value)) return value.map((item) => addFieldAlias(item, path, formerName))
  if (!isRecord(value)) return value
  const [name = '', ...rest] = path
  if (rest.length > 0) return name in value ? { ...value, [name]: addFieldAlias(value[name], rest, formerName) } : value
  const field = value[name] ?? value[formerName]
  return field === undefined ? value : { ...value, [name]: field, [formerName]: field }
}
