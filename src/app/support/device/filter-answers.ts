import { isRecord, parseJsonObject } from '../../../core/json.ts'
import type { DeviceExchange } from '../../../io/device-exchanges.ts'
import { describeType, type FieldFilter } from './field-filter.ts'
import { findFieldKind, HTTP_FIELDS, KASA_FIELDS, NUT_FIELDS } from './known-fields.ts'
import type { RecordedAnswer } from './recording.ts'

const MAX_NUT_LINES = 2_000
const MAX_OUTPUT_LINES = 100

/** The name that a recording uses for the device on a NUT server. */
export const NUT_DEVICE_NAME = 'unit'

type Exchange<Kind> = Extract<DeviceExchange, { kind: Kind }>

/** Converts the exchanges of a driver to the answers of a recording. */
export function filterAnswers(
  driver: string,
  exchanges: readonly DeviceExchange[],
  filter: FieldFilter,
): RecordedAnswer[] {
  return exchanges
    .filter((exchange, index) => !isChallengeOrUpgrade(exchange, exchanges[index + 1]))
    .map((exchange) => {
      if (exchange.kind === 'http') return filterHttp(driver, exchange, filter)
      if (exchange.kind === 'nut') return filterNut(exchange, filter)
      if (exchange.kind === 'program') return filterProgram(exchange, filter)
      const request = describeKasaRequest(exchange.payload, (id) => filter.field('child-id', id))
      return { kind: 'kasa', request, ...filter.body(exchange.text, KASA_FIELDS) }
    })
}

/** Reports whether the driver only repeated this request, with a login or over HTTPS. */
function isChallengeOrUpgrade(exchange: DeviceExchange, next: DeviceExchange | undefined): boolean {
  if (exchange.kind !== 'http' || next?.kind !== 'http') return false
  const asksAgain = exchange.status === 401 || exchange.location !== undefined
  return asksAgain && next.path === exchange.path && next.body === exchange.body
}

/** Describes a request by its path and, for a call of Shelly's RPC, its method. */
export function describeHttpRequest(path: string, body: string | undefined): string {
  const method = parseJsonObject(body ?? '')?.method
  const target = path.replaceAll('%20', '+')
  return body === undefined ? `GET ${target}` : `POST ${target}${typeof method === 'string' ? ` ${method}` : ''}`
}

function filterHttp(driver: string, exchange: Exchange<'http'>, filter: FieldFilter): RecordedAnswer {
  const { path, body, status, text } = exchange
  const target = exchange.location === undefined ? null : URL.parse(exchange.location, 'http://device')
  // Home Assistant answers a service call with the states that have changed, which may belong to any entity.
  const isAboutOthers = driver === 'home-assistant' && status === 200 && path.includes('/api/services/')
  return {
    kind: 'http',
    request: describeHttpRequest(filterPath(driver, path, filter), body),
    status,
    location: target === null ? undefined : filter.field('path', target.pathname),
    ...filter.body(text, isAboutOthers ? {} : (HTTP_FIELDS[driver] ?? {})),
  }
}

/** The paths of other drivers are constants. Home Assistant's URL may begin with a path of the owner's choice. */
function filterPath(driver: string, path: string, filter: FieldFilter): string {
  if (driver === 'redfish') return filter.field('path', path)
  if (driver !== 'home-assistant') return path
  return path.slice(path.lastIndexOf('/api/')).replace(/(?<=^\/api\/states\/).*/, (id) => filter.field('entity', id))
}

/** Describes a request by its method and its outlet or page. Times and client IDs differ in every run. */
export function describeKasaRequest(payload: string, replaceId: (id: string) => string): string {
  const { method, params, context, ...modules } = parseJsonObject(payload) ?? {}
  if (typeof method === 'string') {
    const { requestData, device_id: id, start_index: index } = isRecord(params) ? params : {}
    if (isRecord(requestData)) return `${requestData.method} ${replaceId(String(id))}`
    return index === undefined ? method : `${method} from ${index}`
  }
  const calls = Object.entries(modules).map(([name, calls]) => `${name}.${Object.keys(calls as object)}`)
  return [...calls, ...(isRecord(context) ? [replaceId(String(context.child_ids))] : [])].join(' ')
}

function filterNut({ words, lines }: Exchange<'nut'>, filter: FieldFilter): RecordedAnswer {
  const nameIndex = words[0] === 'LOGIN' ? 1 : 2
  const request = words.map((word, index) => (index === nameIndex ? NUT_DEVICE_NAME : word)).join(' ')
  return { kind: 'nut', request, lines: lines.slice(0, MAX_NUT_LINES).map((line) => filterNutLine(line, filter)) }
}

/** Keeps the spaces and quotes of a line as they are, because a server may break the grammar with them. */
function filterNutLine(line: string, filter: FieldFilter): string {
  const [, start, name, space = '', open = '', value = '', close = ''] =
    /^((?:(?:BEGIN|END)\s+LIST\s+)?(?:VAR|CMD)\s+)(?:"[^"]*"|\S+)(?:\s+(\S+)(\s*)("?)(.*?)("?\s*))?\s*$/.exec(line) ??
    []
  if (start === undefined) return /^(?:OK|ERR [A-Z-]{1,40})(?=\s|$)/.exec(line)?.[0] ?? describeType(line)
  if (name === undefined) return start + NUT_DEVICE_NAME
  return `${start}${NUT_DEVICE_NAME} ${filter.key(name)}${space}${open}${filterNutValue(name, value, filter)}${close}`
}

function filterNutValue(name: string, value: string, filter: FieldFilter): string {
  if (value.trim() === '') return value
  const kind = findFieldKind(NUT_FIELDS, name)
  if (kind === undefined) return describeType(Number.isNaN(Number(value)) ? value : 0)
  return filter.field(kind, value)
}

/** The lines that have no room for anything personal. */
const STATUS_LINE = /^\s*(?:(?:Status: |Chassis Power is )?(?:on|off|unknown)(?:\s+\d{1,6}(?:\.\d+)?\s*W?)?|)\s*$/i

function filterProgram({ program, action, outlet, outcome }: Exchange<'program'>, filter: FieldFilter): RecordedAnswer {
  const exitCode = outcome.termination.kind === 'exited' ? outcome.termination.exitCode : undefined
  const isCutOff = outcome.truncated || outcome.timedOut || outcome.aborted
  const split = (text: string) => {
    // The last line of an interrupted program may end in a part of a secret, which redaction would not recognize.
    const lines = text.split('\n').slice(0, isCutOff ? -1 : undefined)
    return lines.filter((line) => line.trim() !== '')
  }
  const filterOutput = (line: string) => {
    if (STATUS_LINE.test(line)) return line
    return (exitCode === 0 ? filterResultLine(action, line, filter) : undefined) ?? filter.message(line)
  }
  // A verbose program describes its login on standard error, which the drivers read only after a failure.
  const errors = exitCode === 0 ? [] : split(outcome.stderr).slice(-MAX_OUTPUT_LINES)
  return {
    kind: 'program',
    request: `${program} ${action} ${filter.outlet(outlet)}`.trim(),
    exitCode,
    stdout: split(outcome.stdout).slice(0, MAX_OUTPUT_LINES).map(filterOutput),
    stderr: errors.map((line) => filter.message(line)),
  }
}

/** Returns undefined for a line that is not what the action should print. */
function filterResultLine(action: string, line: string, filter: FieldFilter): string | undefined {
  if (action === 'identify' || action.startsWith('raw ')) return filter.id(line)
  const [, outlet, alias = '', state = ''] = /^([^,]+),(.*?)(,(?:on|off|unknown))?\s*$/i.exec(line) ?? []
  if (!action.startsWith('list') || outlet === undefined) return undefined
  return `${filter.outlet(outlet.trim())},${filter.name(alias.trim())}${state}`
}
