import { z } from 'zod'
import { HTTP_ACCESS_RULES, type SocketRoute } from './access.ts'
import * as alerts from './alerts.ts'
import { finding } from './audit.ts'
import { checkResult } from './checks.ts'
import * as clusters from './cluster.ts'
import { API_ERRORS, apiError } from './errors.ts'
import { event } from './events.ts'
import { FORMER_FIELDS } from './former-names.ts'
import { HOOKS, type HookRoute, hookResponse } from './hooks.ts'
import * as power from './power.ts'
import { reboot } from './reboots.ts'
import type { Route } from './route.ts'
import { ROUTES } from './routes.ts'
import { OPENID_CALLBACK_PATH, OPENID_START_PATH, SESSION_ROUTES, session } from './session.ts'
import { guardRefusalSchema, health, host, probe, referenceTargetSchema } from './status.ts'
import { futureTimeSchema, pastTimeSchema } from './values.ts'

type Schema = z.core.JSONSchema.JSONSchema

/**
 * The schemas that are listed under `components` in the OpenAPI document. All others are inlined where they are used.
 */
const COMPONENT_SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  Host: host,
  Probe: probe,
  Refusal: guardRefusalSchema,
  Outlet: power.outlet,
  Device: power.device,
  Reference: referenceTargetSchema,
  PowerOperation: power.operation,
  Leg: power.outletStepSchema,
  PowerRequest: power.powerRequestSchema,
  Event: event,
  Health: health,
  HookAnswer: hookResponse,
  Alert: alerts.alert,
  Delivery: alerts.delivery,
  Silence: alerts.silence,
  NotificationChannel: alerts.notificationChannel,
  Drill: alerts.drill,
  DrillLeg: alerts.drillChannelResultSchema,
  HeartbeatIn: alerts.incomingHeartbeatSchema,
  HeartbeatOut: alerts.outgoingHeartbeatSchema,
  Cluster: clusters.cluster,
  ClusterNode: clusters.clusterNode,
  CheckResult: checkResult,
  Quorum: clusters.quorum,
  Ha: clusters.haStatusSchema,
  ClusterStorage: clusters.clusterStorage,
  ReplicationJob: clusters.replicationJob,
  RunningTask: clusters.runningTask,
  Unread: clusters.readFailure,
  GuestsBrief: clusters.guestSummarySchema,
  Guest: clusters.guest,
  HistoryLine: clusters.historyLine,
  AlertingBrief: alerts.alertingSummarySchema,
  AuditFinding: finding,
  Problem: power.codedErrorSchema,
  Past: pastTimeSchema,
  Future: futureTimeSchema,
  Reboot: reboot,
  Session: session,
  Error: apiError,
}

const INTRODUCTION = `The same API is served on the HTTP port and on the Unix socket \`control.sock\` in the state directory (mode 0660).
Anyone who can open the socket has full access. Anyone who can reach the port has read access, unless \`http.read\` is
\`login\` or the operation says otherwise. Changes made over HTTP require an operator login or token, and the server sets
\`by\` to the authenticated caller. See docs/access.md.

Future versions may add fields to responses. Optional fields are omitted if they have no value.`

const HOOK_ACCESS_NOTE =
  'Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.'

const SECURITY_SCHEMES = {
  token: { type: 'http', scheme: 'bearer', description: 'An API token created with `proxmox-watchdog tokens add`.' },
  hookToken: { type: 'http', scheme: 'bearer', description: 'The token configured for the webhook.' },
  hookLogin: { type: 'http', scheme: 'basic' },
  hookQuery: { type: 'apiKey', in: 'query', name: 'token' },
}

/** Returns the OpenAPI 3.1 document of the HTTP API, generated from the route tables and their schemas. */
export function openApiDocument() {
  const routes = Object.entries<Route>({ ...ROUTES, ...SESSION_ROUTES })
  const hooks = Object.entries<HookRoute>(HOOKS)
  const { components, ofAnswer } = responseSchemas([...routes, ...hooks].map(([, { answer }]) => answer))
  const paths: Record<string, Record<string, object>> = {}
  const add = (method: string, path: string, operation: OpenApiOperation) => {
    const { query, body, isBodyOptional, responses, ...rest } = operation
    const parameters = parametersOf(path, query)
    const template = path.replace(/:(\w+)/g, '{$1}')
    paths[template] ??= {}
    paths[template][method.toLowerCase()] = {
      tags: [path.replace('/api/v1', '').split('/')[1]],
      ...rest,
      ...(parameters.length > 0 && { parameters }),
      ...(body && { requestBody: { required: !isBodyOptional, content: jsonContent(inputSchema(body)) } }),
      responses: { ...responses, default: { $ref: '#/components/responses/Error' } },
    }
  }
  for (const [name, route] of routes) add(route.method, route.path, routeOperation(name, route, ofAnswer(route.answer)))
  for (const [name, { method, path, says, body, answer }] of hooks) {
    const hook = {
      description: `${says}\n\n${HOOK_ACCESS_NOTE}`,
      security: [{ hookToken: [] }, { hookLogin: [] }, { hookQuery: [] }],
      responses: { 200: { description: 'Accepted.', content: jsonContent(ofAnswer(answer)) } },
    }
    const takesGet = method.includes('GET')
    add('POST', path, {
      operationId: `${name}Hook`,
      ...hook,
      body: body ?? z.looseObject({}),
      isBodyOptional: takesGet,
    })
    if (takesGet) add('GET', path, { operationId: `${name}HookByGet`, ...hook })
  }
  for (const [path, operation] of Object.entries(OTHER_ROUTES)) add('GET', path, operation)
  return {
    openapi: '3.1.0',
    info: { title: 'proxmox-watchdog', version: '1', description: INTRODUCTION },
    servers: [{ url: '{origin}', variables: { origin: { default: 'http://127.0.0.1:8000' } } }],
    security: [{}, { token: [] }],
    paths,
    components: { securitySchemes: SECURITY_SCHEMES, responses: { Error: errorResponse() }, schemas: components },
  }
}

type OpenApiOperation = {
  readonly operationId: string
  readonly description: string
  readonly security?: readonly object[]
  readonly query?: z.ZodType
  readonly body?: z.ZodType
  readonly isBodyOptional?: boolean
  readonly responses: object
}

const schemaRef = (name: string) => ({ $ref: `#/components/schemas/${name}` })
const jsonContent = (schema: object) => ({ 'application/json': { schema } })

const METRICS_RESPONSES = {
  200: { description: 'Metrics in the Prometheus text format.', content: { 'text/plain': {} } },
}
const REDIRECT_RESPONSES = { 302: { description: 'The browser is redirected.' } }

function healthCheck(operationId: string, healthy: string): OpenApiOperation {
  const content = jsonContent({
    anyOf: [schemaRef('Health'), inputSchema(z.object({ live: z.boolean(), ready: z.boolean() }))],
  })
  const access = 'If `http.read` is `login`, unauthenticated callers receive only `live` and `ready`.'
  return {
    operationId,
    description: `A health check for load balancers and Kubernetes. ${access}\n\n${describeFormerNames('health')}`,
    responses: {
      200: { description: healthy, content },
      503: { description: 'The check failed. The response body lists the reasons.', content },
    },
  }
}

/** The GET routes that are not in a route table, because other programs define their format. */
const OTHER_ROUTES: Readonly<Record<string, OpenApiOperation>> = {
  '/metrics': {
    operationId: 'metrics',
    description: 'Metrics for Prometheus. See docs/metrics.md.',
    responses: METRICS_RESPONSES,
  },
  '/pve': {
    operationId: 'pveMetrics',
    description: 'Cluster metrics with the same names as in prometheus-pve-exporter. See docs/prometheus-setup.md.',
    query: z.object({
      target: z.string().optional().describe('the cluster or node to scrape; required if there are several clusters'),
      cluster: z.string().optional().describe('set to `0` or `false` to omit cluster metrics'),
      node: z.string().optional().describe('set to `0` or `false` to omit node metrics'),
    }),
    responses: {
      ...METRICS_RESPONSES,
      '4XX': { description: 'The target is missing or unknown, or a login is required.' },
    },
  },
  '/healthz': healthCheck('healthz', 'The probe loop is running and the state database is writable.'),
  '/readyz': healthCheck(
    'readyz',
    'The probe loop is running, the state database is writable, and the initial probes have finished.',
  ),
  [OPENID_START_PATH]: {
    operationId: 'startOpenId',
    description: 'Starts an OpenID Connect login in the browser. Available only on the HTTP port.',
    query: z.object({
      to: z.string().optional().describe('the web UI location to return to after login, such as `#/alerts/7`'),
    }),
    responses: REDIRECT_RESPONSES,
  },
  [OPENID_CALLBACK_PATH]: {
    operationId: 'finishOpenId',
    description:
      'The OpenID Connect callback that the identity provider redirects to after login. Available only on the HTTP port.',
    responses: REDIRECT_RESPONSES,
  },
}

const ACCESS_NOTES = {
  both: '',
  port: 'Available only on the HTTP port.',
  socket: 'Available only on the Unix socket.',
  viewer: 'On the HTTP port, the caller must be logged in or connect from localhost.',
  operator: 'On the HTTP port, the caller must have the operator role.',
}

function routeOperation(name: string, route: Route, schema: Schema): OpenApiOperation {
  const { on, says, query, body, stream, noWith } = route
  const needs = on === 'socket' ? HTTP_ACCESS_RULES[name as SocketRoute].needs : on
  // OpenAPI 3.1 cannot describe the items of a stream, so this extension mirrors `itemSchema` from OpenAPI 3.2.
  const content = stream ? { 'text/event-stream': { 'x-itemSchema': schema } } : jsonContent(schema)
  return {
    operationId: name,
    description: [says, ACCESS_NOTES[needs], describeFormerNames(name)].filter((part) => part !== '').join('\n\n'),
    ...(needs === 'operator' && { security: [{ token: ['operator'] }] }),
    query,
    body,
    responses: {
      200: { description: 'Success.', content },
      ...(noWith && { [noWith]: { description: 'The request was refused, and `ok` is false.', content } }),
    },
  }
}

function describeFormerNames(route: string): string {
  const fields = Object.entries(FORMER_FIELDS[route] ?? {}).map(([path, former]) => `\`${path}\` as \`${former}\``)
  return fields.length === 0 ? '' : `These fields also appear under their former names: ${fields.join(', ')}.`
}

function errorResponse(): object {
  const rows = Object.entries(API_ERRORS).map(([code, [status, says]]) => `| \`${code}\` | ${status} | ${says} |`)
  const description = ['The request failed.', '', '| code | status | meaning |', '|---|---|---|', ...rows].join('\n')
  return { description, content: jsonContent(schemaRef('Error')) }
}

function parametersOf(path: string, query: z.ZodType = z.object({})): object[] {
  const { properties = {}, required = [] } = inputSchema(query)
  const inPath = [...path.matchAll(/:(\w+)/g)].map(([, name]) => {
    return { name, in: 'path', required: true, schema: { type: name === 'id' ? 'integer' : 'string' } }
  })
  const inQuery = Object.entries(properties as Record<string, Schema>).map(([name, { description, ...schema }]) => {
    return { name, in: 'query', required: required.includes(name), description, schema }
  })
  return [...inPath, ...inQuery]
}

function inputSchema(schema: z.ZodType): Schema {
  return withoutSchemaId(
    z.toJSONSchema(schema, { io: 'input', override: ({ jsonSchema }) => removeRedundantConstraints(jsonSchema) }),
  )
}

/** Converts all response schemas together, so that zod writes a reference wherever one contains a named schema. */
function responseSchemas(answers: readonly z.ZodType[]) {
  const registry = z.registry<{ id: string }>()
  for (const [id, schema] of Object.entries(COMPONENT_SCHEMAS)) registry.add(schema, { id })
  const contained = answers.map((answer) => z.array(answer))
  for (const [index, list] of contained.entries()) registry.add(list, { id: `${index}` })
  const { schemas } = z.toJSONSchema(registry, {
    uri: (id) => schemaRef(id).$ref,
    override: ({ jsonSchema }) => {
      removeRedundantConstraints(jsonSchema)
      // Additional properties are allowed, because responses may gain fields and also include renamed fields under
      // their old names.
      if (jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties
    },
  })
  return {
    components: Object.fromEntries(
      Object.keys(COMPONENT_SCHEMAS).map((name) => [name, withoutSchemaId(schemas[name] as Schema)]),
    ),
    // Each response schema was wrapped in an array, so that zod emits a reference for a named schema and inlines any
    // other.
    ofAnswer: (answer: z.ZodType) => schemas[answers.indexOf(answer)]?.items as Schema,
  }
}

function withoutSchemaId({ $schema, $id, ...schema }: Schema): Schema {
  return schema
}

/**
 * Removes the redundant constraints that zod adds: the safe range of every integer, and the pattern of every date-time.
 */
function removeRedundantConstraints(schema: Schema): void {
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum
  if (schema.format === 'date-time') delete schema.pattern
}
