import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'

const root = join(import.meta.dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

/** The rows of docs/limits.md whose numbers stand in the code: what, and `FILE CONSTANT` or `FILE CONSTANT.FIELD`. */
const ROWS: Readonly<Record<string, readonly string[]>> = {
  'wait of a stop for services that are sent a message': ['src/engine/alerting/delivery/workers.ts STOP_PATIENCE_MS'],
  'a line of `why --journal`': ['src/cli/journal/raw-lines.ts MAX_LINE'],
  'size of the configuration file': ['src/config/yaml/document.ts MAX_FILE_BYTES'],
  'keys and values in it': ['src/config/yaml/plain.ts MAX_VALUES'],
  'lists and maps within each other': ['src/config/yaml/plain.ts MAX_DEPTH'],
  'connections at once': ['src/http/connections.ts MAX_CONNECTIONS'],
  'time for a request to come whole': [
    'src/http/listen.ts REQUEST_TIMEOUT_MS',
    'src/http/listen.ts HEADERS_TIMEOUT_MS',
  ],
  'idle time of a connection': ['src/http/listen.ts KEEP_ALIVE_MS'],
  'body of a call that changes something': ['src/http/apps.ts MAX_BODY_BYTES'],
  'event streams at once': ['src/http/event-stream.ts MAX_STREAMS'],
  'events, alerts or messages in one answer': [
    'src/api/events.ts MAX_EVENTS',
    'src/api/alerts.ts MAX_ALERTS',
    'src/api/alerts.ts MAX_DELIVERIES',
  ],
  'questions to Proxmox about the past at once': ['src/http/views/history.ts MAX_ASKED_AT_ONCE'],
  'body of an alert that comes in by a hook': ['src/app/alerting/hook-gate.ts DEFAULT_MAX_BODY_BYTES'],
  'nesting of such a body': ['src/http/hooks/parse-body.ts MAX_NESTING'],
  'labels of an alert': [
    'src/http/hooks/converted.ts OF_LABELS.max',
    'src/http/hooks/converted.ts OF_LABELS.valueLength',
  ],
  'annotations of an alert': [
    'src/http/hooks/converted.ts OF_ANNOTATIONS.max',
    'src/http/hooks/converted.ts OF_ANNOTATIONS.valueLength',
  ],
  'fields of an alert that are not known': ['src/http/hooks/converted.ts MAX_EXTRA_LENGTH'],
  'body of a heartbeat that comes in': ['src/http/hooks/heartbeat-hook.ts MAX_BODY_BYTES'],
  'question of the other relay': ['src/http/hooks/relay-hook.ts MAX_BODY_BYTES', 'src/api/hooks.ts MAX_RELAY_KEYS'],
  'calls whose alerts wait for the disk': ['src/store/alerts/inbox.ts MAX_WAITING_ROWS'],
  'matchers of a silence': ['src/engine/alerting/orders.ts MAX_MATCHERS'],
  'alerts that are kept': ['src/store/alerts/retention.ts DEFAULT_MAX_ALERTS'],
  'dead letters that are sent again at once': ['src/engine/alerting/orders.ts MAX_REPLAYED'],
  'alerts in one message': ['src/core/alerts/delivery/events.ts MAX_ALERTS'],
  Telegram: ['src/notify/telegram/layout.ts MAX_TEXT'],
  Discord: ['src/notify/discord/layout.ts MAX_EMBEDS', 'src/notify/discord/layout.ts MAX_IN_EMBEDS'],
  Slack: ['src/notify/slack/layout.ts MAX_ALERTS', 'src/notify/slack/layout.ts MAX_IN_BLOCKS'],
  ntfy: ['src/notify/ntfy/notifier.ts LIMITS.maxText'],
  Pushover: ['src/notify/pushover/notifier.ts LIMITS.maxText'],
  Gotify: ['src/notify/gotify/notifier.ts LIMITS.maxText'],
  'text in the environment of a command': ['src/notify/command/notifier.ts TEXT_MAX_BYTES'],
  'events that are kept': ['src/store/retention.ts DEFAULT_RETENTION.maxEvents'],
  'reboots of a node that are kept': ['src/store/tails/limits.ts LIMITS.reboots'],
  'journals of a node that are kept': [
    'src/store/tails/limits.ts LIMITS.boots',
    'src/store/tails/limits.ts LIMITS.lines',
  ],
  'lines of a kernel that are kept, by netconsole': ['src/store/tails/limits.ts LIMITS.kernelLines'],
  'lines of a kernel in a second, by netconsole': ['src/netconsole/host-lines.ts MAX_PER_SECOND'],
  'entries of a list in the configuration, such as hosts': ['src/config/schema/configuration.ts MAX_ENTRIES'],
  'routes, receivers and inhibitions': ['src/config/schema/alerts.ts MAX'],
  'Proxmox clusters, UPSes': ['src/config/schema/proxmox.ts MAX', 'src/config/schema/ups.ts MAX'],
  'power supplies of a host, probes of a host': [
    'src/config/schema/hosts.ts MAX_SUPPLIES',
    'src/config/schema/probes.ts MAX_PROBES',
  ],
  'outlets of a power device that are listed': ['src/config/schema/power-devices.ts MAX_OUTLETS'],
  'heartbeats that are expected': ['src/config/schema/heartbeats.ts MAX'],
  'reasons in a heartbeat that goes out': [
    'src/heartbeats/healthchecks.ts USUAL_BODY_LIMIT',
    'src/heartbeats/uptime-kuma.ts MAX_MESSAGE_BYTES',
    'src/heartbeats/dead-mans-snitch.ts MAX_MESSAGE_BYTES',
  ],
  'hosts that are asked without `fping`': ['src/probes/echo/ping.ts MAX_BY_PING'],
  'an answer of Proxmox': ['src/proxmox/api/endpoint.ts MAX_BYTES'],
  'lines of a task that are read': ['src/proxmox/polling/tasks-section.ts MAX_LINES'],
  'what a command for power prints': ['src/power-devices/command/run.ts MAX_OUTPUT_BYTES'],
  'what a fence agent prints': ['src/power-devices/fence/device.ts MAX_OUTPUT_BYTES'],
}

/** A product of numbers and of other constants of the file. */
function constant(where: string): number {
  const [path = '', name = ''] = where.split(' ')
  const [outer = '', field] = name.split('.')
  const from = read(path).split(new RegExp(`\\bconst ${outer}\\b[^=]*=`))[1] ?? ''
  const value = field === undefined ? from : (from.split('}')[0]?.split(new RegExp(`\\b${field}:`))[1] ?? '')
  const factors =
    value
      .trimStart()
      .match(/^[\w *]+/)?.[0]
      .split('*') ?? []
  return factors.reduce((product, each) => {
    const factor = each.trim()
    return product * (/^\d/.test(factor) ? Number(factor.replaceAll('_', '')) : constant(`${path} ${factor}`))
  }, 1)
}

const UNITS: Readonly<Record<string, number>> = { KiB: 1024, MiB: 1024 ** 2, s: 1000, min: 60_000 }

/** `4 MiB` is 4,194,304. */
function numbersIn(cell: string): readonly number[] {
  return [...cell.matchAll(/([\d,]*\d)(?: (KiB|MiB|s|min)\b)?/g)].map(([, digits = '', unit = '']) => {
    return Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? 1)
  })
}

describe('the page of limits', () => {
  const rows = (read('docs/limits.md').split('\n## What it takes')[0] ?? '')
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .map((line) => line.split('|').map((cell) => cell.trim()))

  it.each(Object.entries(ROWS))('has the limit of %s as it is in the code', (what, constants) => {
    const limit = rows.find(([, first]) => first === what)?.[2] ?? ''
    for (const each of constants) expect(numbersIn(limit), each).toContain(constant(each))
  })

  it('says of each what happens beyond it', () => {
    expect(rows.filter((cells) => cells.length !== 6 || cells[3] === '')).toEqual([])
  })
})
