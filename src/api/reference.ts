import { z } from 'zod'
import { OWN_ALERTS } from '../core/alerts/own/table.ts'
import type { OwnAlert } from '../core/alerts/own/types.ts'
import { EVENT_CODES, GUARDS } from '../core/codes.ts'
import { spell } from '../core/phrase.ts'
import { PORT_RULES, type SocketRoute } from './access.ts'
import {
  alert,
  alertingBrief,
  delivery,
  drill,
  drillLeg,
  heartbeatIn,
  heartbeatOut,
  notificationChannel,
  silence,
} from './alerts.ts'
import { finding } from './audit.ts'
import {
  cluster,
  clusterNode,
  clusterStorage,
  guest,
  guestsBrief,
  ha,
  historyLine,
  quorum,
  replicationJob,
  runningTask,
  unread,
} from './cluster.ts'
import { API_ERRORS } from './errors.ts'
import { event } from './events.ts'
import { FORMER_FIELDS } from './former-names.ts'
import { HOOKS, type Hook, hookAnswer } from './hooks.ts'
import { device, leg, operation, outlet, problem, request } from './power.ts'
import { reboot } from './reboots.ts'
import type { Route } from './route.ts'
import { ROUTES } from './routes.ts'
import { SESSION_ROUTES } from './session.ts'
import { health, host, probe, reference, refusal } from './status.ts'
import { future, past } from './values.ts'

const INTRODUCTION = `# HTTP API

Generated from the schemas in \`src/api\` by \`npm run generate\`; do not edit.

The same API is served twice. On the Unix socket \`control.sock\` in the state directory (mode 0660) it accepts every call
from anybody who may open the socket. On \`METRICS_PORT\` (8000) it can be read by anybody who reaches the port, unless
\`http.read\` is \`login\`. Calls that change something need an operator's login or token there, and \`by\` is set from it:
see [access.md](access.md).

\`\`\`sh
curl http://127.0.0.1:8000/api/v1/status
curl --unix-socket /var/lib/proxmox-watchdog/control.sock http://watchdog/api/v1/export
\`\`\`

Answers may gain fields. Fields marked \`?\` are missing where there is nothing to say. Besides \`/api/v1\`:

| address | answer |
|---|---|
| \`GET /metrics\` | [metrics](metrics.md) for Prometheus |
| \`GET /pve?target=\` | the clusters by the names of prometheus-pve-exporter: [prometheus-setup.md](prometheus-setup.md) |
| \`GET /healthz\` | 200 while the loop is running and the state can be written, else 503; the reasons are in the body |
| \`GET /readyz\` | 200 once the first round has also finished, else 503 |
| \`POST /hooks/...\`, \`/heartbeats/NAME\` | alerts and signs of life of others, with a token: [below](#hooks) |

[hooks.md](hooks.md) shows how Alertmanager, Proxmox and scripts are pointed here.
`

const HOOKS_INTRODUCTION = `Accepted only on \`METRICS_PORT\`, and only where the configuration opens them: with \`Authorization: Bearer TOKEN\`, basic
authentication, or \`?token=TOKEN\`. 200 means that it is on disk. Never a redirect. See [hooks.md](hooks.md).
`

/** docs/http-api.md, wholly. */
export function renderHttpApiReference(): string {
  const routes = Object.entries<Route>({ ...ROUTES, ...SESSION_ROUTES })
  return [
    INTRODUCTION,
    '## Calls\n',
    ...routes.map(renderRoute),
    '## Hooks\n',
    HOOKS_INTRODUCTION,
    ...Object.values<Hook>(HOOKS).map(renderHook),
    '## Errors\n',
    renderErrors(),
    '## Former names\n',
    renderFormerNames(),
    '## Objects\n',
    ...Object.entries(NAMED).map(
      ([name, schema]) => `### ${name}\n\n${renderFields(fieldsOf(schema, 'output'), false)}`,
    ),
  ].join('\n')
}

const NEEDS = {
  socket: ' Socket only.',
  viewer: ' On the port: with a login, or from this machine.',
  operator: ' On the port: operators only.',
}

function whereOf(name: string, { on }: Route): string {
  if (on === 'socket') return NEEDS[PORT_RULES[name as SocketRoute].needs]
  return on === 'port' ? ' Port only.' : ''
}

function renderRoute([routeName, route]: [string, Route]): string {
  const parts = [`### ${route.method} ${route.path}\n`, `${route.says}${whereOf(routeName, route)}\n`]
  if (route.query !== undefined) parts.push(`Query:\n\n${renderFields(fieldsOf(route.query, 'input'), true)}`)
  parts.push(...renderBody(route.body))
  const name = nameOf(route.answer)
  const fields = name === undefined ? fieldsOf(route.answer, 'output') : []
  const no = route.noWith === undefined ? '' : ` (with status ${route.noWith} where \`ok\` is false)`
  if (name !== undefined) parts.push(`${route.stream ? 'Each' : 'Answer'}${no}: ${linkTo(name)}\n`)
  else if (fields.length > 0) parts.push(`Answer${no}:\n\n${renderFields(fields, false)}`)
  else parts.push('Answer: JSON.\n')
  return parts.join('\n')
}

function renderHook({ method, path, says, body, answer }: Hook): string {
  const name = nameOf(answer)
  const answered =
    name === undefined ? `Answer:\n\n${renderFields(fieldsOf(answer, 'output'), false)}` : `Answer: ${linkTo(name)}\n`
  return [`### ${method} ${path}\n`, `${says}\n`, ...renderBody(body), answered].join('\n')
}

function nameOf(answer: Route['answer']): string | undefined {
  return Object.entries(NAMED).find(([, schema]) => schema === answer)?.[0]
}

const linkTo = (name: string) => `[${name}](#${name.toLowerCase()})`

function renderBody(body: Route['body']): string[] {
  if (body === undefined) return []
  const forms = formsOf(body, 'input')
  const title = forms.length === 1 ? 'Body:\n' : `Body, one of ${forms.length} forms:\n`
  return [title, ...forms.map((form) => renderFields(form, true))]
}

function renderFields(fields: readonly Field[], input: boolean): string {
  const rows = fields.map((field) => {
    const mark = field.needed ? '' : input ? ' (optional)' : '?'
    return `| \`${field.path}\`${mark} | ${field.type} | ${field.says} |`
  })
  return `| field | type | meaning |\n|---|---|---|\n${rows.join('\n')}\n`
}

function renderFormerNames(): string {
  const routes: Readonly<Record<string, Route>> = ROUTES
  const rows = Object.entries(FORMER_FIELDS).flatMap(([source, fields]) =>
    Object.entries(fields).map(
      ([path, former]) => `| \`${routes[source]?.path ?? source}\` | \`${path}\` | \`${former}\` |`,
    ),
  )
  return (
    'These fields also appear under their former names, with the same values: in the API, in `/healthz` and `/readyz`,\n' +
    'and in what commands print with `--json`. Use the current names in new scripts.\n\n' +
    `| in | field | former name |\n|---|---|---|\n${rows.join('\n')}\n`
  )
}

function renderErrors(): string {
  const rows = Object.entries(API_ERRORS).map(([code, [status, says]]) => `| \`${code}\` | ${status} | ${says} |`)
  return (
    'A call that fails answers `{ "error": { "code": ..., "sentence": ... } }`.\n\n' +
    `| code | status | meaning |\n|---|---|---|\n${rows.join('\n')}\n`
  )
}

/** The schemas that have a section of their own in the reference; everything else is described where it is used. */
const NAMED: Readonly<Record<string, z.ZodType>> = {
  Host: host,
  Probe: probe,
  Refusal: refusal,
  Outlet: outlet,
  Device: device,
  Reference: reference,
  PowerOperation: operation,
  Leg: leg,
  PowerRequest: request,
  Event: event,
  Health: health,
  HookAnswer: hookAnswer,
  Alert: alert,
  Delivery: delivery,
  Silence: silence,
  NotificationChannel: notificationChannel,
  Drill: drill,
  DrillLeg: drillLeg,
  HeartbeatIn: heartbeatIn,
  HeartbeatOut: heartbeatOut,
  AlertingBrief: alertingBrief,
  Cluster: cluster,
  ClusterNode: clusterNode,
  Quorum: quorum,
  Ha: ha,
  ClusterStorage: clusterStorage,
  ReplicationJob: replicationJob,
  RunningTask: runningTask,
  Unread: unread,
  GuestsBrief: guestsBrief,
  Guest: guest,
  HistoryLine: historyLine,
  AuditFinding: finding,
  Problem: problem,
  Past: past,
  Future: future,
  Reboot: reboot,
}

/** One row of a table in the reference. */
type Field = { readonly path: string; readonly type: string; readonly needed: boolean; readonly says: string }

type Json = {
  type?: string | string[]
  const?: unknown
  enum?: unknown[]
  description?: string
  format?: string
  default?: unknown
  properties?: Record<string, Json>
  required?: string[]
  items?: Json
  anyOf?: Json[]
  oneOf?: Json[]
  allOf?: Json[]
  name?: string
}

/** The fields of an object schema, nested ones with their path (`round.number`, `storms[].cluster`). */
function fieldsOf(schema: z.ZodType, io: 'input' | 'output'): Field[] {
  return walk(jsonOf(schema, io), '')
}

/** The forms that a body can take, one for each alternative of a union. */
function formsOf(schema: z.ZodType, io: 'input' | 'output'): Field[][] {
  const json = jsonOf(schema, io)
  return (json.oneOf ?? json.anyOf ?? [json]).map((form) => walk(form, ''))
}

function jsonOf(schema: z.ZodType, io: 'input' | 'output'): Json {
  return z.toJSONSchema(schema, {
    io,
    reused: 'inline',
    override: (context) => {
      if (context.zodSchema === (schema as unknown)) return
      const found = Object.entries(NAMED).find(([, named]) => named === (context.zodSchema as unknown))
      if (found !== undefined) (context.jsonSchema as Json).name = found[0]
    },
  }) as Json
}

function walk(json: Json, prefix: string): Field[] {
  const fields: Field[] = []
  for (const [name, value] of Object.entries(json.properties ?? {})) {
    const path = `${prefix}${name}`
    fields.push({
      path,
      type: typeOf(value),
      needed: json.required?.includes(name) === true,
      says: [
        value.description ?? '',
        value.default === undefined ? '' : `Default: \`${JSON.stringify(value.default)}\`.`,
      ]
        .filter((part) => part !== '')
        .join('. '),
    })
    if (value.name !== undefined) continue
    if (value.properties !== undefined) fields.push(...walk(value, `${path}.`))
    if (value.items?.properties !== undefined && value.items.name === undefined) {
      fields.push(...walk(value.items, `${path}[].`))
    }
  }
  return fields
}

function typeOf(json: Json): string {
  if (json.name !== undefined) return `[${json.name}](#${json.name.toLowerCase()})`
  if (json.const !== undefined) return `\`${JSON.stringify(json.const)}\``
  if (json.enum !== undefined) return json.enum.map((value) => `\`${JSON.stringify(value)}\``).join(', ')
  const alternatives = json.anyOf ?? json.oneOf
  if (alternatives !== undefined) return alternatives.map(typeOf).join(' or ')
  if (json.type === 'array') return `list of ${typeOf(json.items ?? {})}`
  if (json.format === 'date-time') return 'time'
  return Array.isArray(json.type) ? json.type.join(' or ') : (json.type ?? 'anything')
}

/** docs/codes.md, wholly. */
export function renderCodesReference(): string {
  const guards = Object.entries(GUARDS).map(([code, sentence]) => `| \`${code}\` | ${sentence} |`)
  const happenings = Object.entries(EVENT_CODES).map(
    ([code, [severity, sentence]]) => `| \`${code}\` | ${severity} | ${sentence} |`,
  )
  const alerts = Object.entries<OwnAlert>(OWN_ALERTS).map(([name, alert]) => {
    const after =
      alert.kind === 'notice' ? 'at once, once' : alert.forMs === 0 ? 'at once' : `after ${spell(alert.forMs)}`
    return `| [${name}](runbook.md#${name.toLowerCase()}) | ${alert.severity} | ${after} | ${alert.means} |`
  })
  return `# Codes

Generated from \`src/core/codes.ts\` and \`src/core/alerts/own/table.ts\` by \`npm run generate\`; do not edit. Codes are stable: they are metric labels and
what programs may test for.

## Guards

Reasons not to begin cutting power. A guard never stops an ON.

| code | meaning |
|---|---|
${guards.join('\n')}

## Events

Everything that the watchdog reports, in \`proxmox-watchdog events\`, its log and \`/api/v1/events\`.

| code | severity | meaning |
|---|---|---|
${happenings.join('\n')}

## Alerts

The alerts that the watchdog raises itself ([alerting.md](alerting.md)). \`alerts.disable\` takes their names.

| alert | severity | sent | meaning |
|---|---|---|---|
${alerts.join('\n')}
`
}
