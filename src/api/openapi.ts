import { z } from 'zod'
import { HTTP_ACCESS_RULES, type SocketRoute } from './access.ts'
import * as alerts from './alerts.ts'
import { auditFindingSchema } from './audit.ts'
import { checkResultSchema } from './checks.ts'
import * as clusters from './cluster.ts'
import { API_ERRORS, apiErrorSchema } from './errors.ts'
import { eventSchema } from './events.ts'
import { HOOK_ROUTES, type HookRoute, hookResponse } from './hooks.ts'
import * as power from './power.ts'
import { rebootSchema } from './reboots.ts'
import type { Route } from './route.ts'
import { ROUTES } from './routes.ts'
import { OPENID_CALLBACK_PATH, OPENID_START_PATH, SESSION_ROUTES, sessionSchema } from './session.ts'
import {
  alertingSummarySchema,
  guardRefusalSchema,
  healthSchema,
  hostStatusSchema,
  probeStatusSchema,
  referenceTargetSchema,
} from './status.ts'
import { futureTimeSchema, pastTimeSchema } from './values.ts'

type Schema = z.core.JSONSchema.JSONSchema

/**
 * The schemas that are listed under `components` in the OpenAPI document. All others are inlined where they are used.
 */
const COMPONENT_SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  Host: hostStatusSchema,
  Probe: probeStatusSchema,
  Refusal: guardRefusalSchema,
  Outlet: power.outletSchema,
  Device: power.deviceStatusSchema,
  Reference: referenceTargetSchema,
  PowerOperation: power.powerOperationSchema,
  Leg: power.outletProgressSchema,
  PowerRequest: power.powerRequestSchema,
  Event: eventSchema,
  Health: healthSchema,
  HookAnswer: hookResponse,
  Alert: alerts.alertSchema,
  Delivery: alerts.deliverySchema,
  Silence: alerts.silenceSchema,
  NotificationChannel: alerts.notificationChannelSchema,
  Drill: alerts.drillSchema,
  DrillLeg: alerts.drillChannelResultSchema,
  HeartbeatIn: alerts.incomingHeartbeatSchema,
  HeartbeatOut: alerts.outgoingHeartbeatSchema,
  Cluster: clusters.clusterSchema,
  ClusterNode: clusters.clusterNodeSchema,
  CheckResult: checkResultSchema,
  Quorum: clusters.quorumSchema,
  Ha: clusters.haStatusSchema,
  ClusterStorage: clusters.clusterStorageSchema,
  ReplicationJob: clusters.replicationJobSchema,
  RunningTask: clusters.runningTaskSchema,
  Unread: clusters.readFailureSchema,
  GuestsBrief: clusters.guestSummarySchema,
  Guest: clusters.guestSchema,
  HistoryLine: clusters.historySeriesSchema,
  AlertingBrief: alertingSummarySchema,
  AuditFinding: auditFindingSchema,
  Problem: power.codedErrorSchema,
  Past: pastTimeSchema,
  Future: futureTimeSchema,
  Reboot: rebootSchema,
  Session: sessionSchema,
  Error: apiErrorSchema,
}

const INTRODUCTION = `The same API is served on the HTTP port and on the Unix socket \`control.sock\` in the state directory (mode 0660).
Anyone who can open the socket has full access. On the port, other machines need a login or a token to read
\`/api/\`, unless \`http.read\` is \`everybody\`. The metrics need one only if it is \`login\`. Changes made over HTTP require an operator login or token, and the server sets
\`by\` to the authenticated caller. See docs/access.md.

Future versions may add fields to responses. Optional fields are omitted if they have no value.`

const HOOK_ACCESS_NOTE =
  'Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.'

const SECURITY_SCHEMES = {
  token: {
    type: 'http',
    scheme: 'bearer',
    description: 'An API token created with `proxmox-watchdog tokens add NAME`.',
  },
  hookToken: { type: 'http', scheme: 'bearer', description: 'The token configured for the webhook.' },
  hookLogin: { type: 'http', scheme: 'basic' },
  hookQuery: { type: 'apiKey', in: 'query', name: 'token' },
}

/** Returns the OpenAPI 3.1 document of the HTTP API, generated from the route tables and their schemas. */
export function buildOpenApiDocument() {
  const routes = Object.entries<Route>({ ...ROUTES, ...SESSION_ROUTES })
  const hooks = Object.entries<HookRoute>(HOOK_ROUTES)
  const { components, ofAnswer } = buildResponseSchemas([...routes, ...hooks].map(([, { response }]) => response))
  const paths: Record<string, Record<string, object>> = {}
  const addOperation = (method: string, path: string, operation: OpenApiOperation) => {
    const { query, body, isBodyOptional, responses, ...rest } = operation
    const parameters = buildParameters(path, query)
    const template = path.replace(/:(\w+)/g, '{$1}')
    paths[template] ??= {}
    paths[template][method.toLowerCase()] = {
      tags: [path.replace('/api/v1', '').split('/')[1]],
      ...rest,
      ...(parameters.length > 0 && { parameters }),
      ...(body && { requestBody: { required: !isBodyOptional, content: jsonContent(toInputSchema(body)) } }),
      responses: { ...responses, default: { $ref: '#/components/responses/Error' } },
    }
  }
  for (const [name, route] of routes)
    addOperation(route.method, route.path, buildRouteOperation(name, route, ofAnswer(route.response)))
  for (const [name, { method, path, description, body, response }] of hooks) {
    const hook = {
      description: `${description}\n\n${HOOK_ACCESS_NOTE}`,
      security: [{ hookToken: [] }, { hookLogin: [] }, { hookQuery: [] }],
      responses: { 200: { description: 'Accepted.', content: jsonContent(ofAnswer(response)) } },
    }
    const acceptsGet = method.includes('GET')
    addOperation('POST', path, {
      operationId: `${name}Hook`,
      ...hook,
      body: body ?? z.looseObject({}),
      isBodyOptional: acceptsGet,
    })
    if (acceptsGet) addOperation('GET', path, { operationId: `${name}HookByGet`, ...hook })
  }
  for (const [path, operation] of Object.entries(OTHER_ROUTES)) addOperation('GET', path, operation)
  return {
    openapi: '3.1.0',
    info: { title: 'proxmox-watchdog', version: '1', description: INTRODUCTION },
    servers: [{ url: '{origin}', variables: { origin: { default: 'http://127.0.0.1:8000' } } }],
    security: [{}, { token: [] }],
    paths,
    components: { securitySchemes: SECURITY_SCHEMES, responses: { Error: buildErrorResponse() }, schemas: components },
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

function buildHealthOperation(operationId: string, successDescription: string): OpenApiOperation {
  const content = jsonContent({
    anyOf: [schemaRef('Health'), toInputSchema(z.object({ live: z.boolean(), ready: z.boolean() }))],
  })
  const access = 'If `http.read` is `login`, unauthenticated callers receive only `live` and `ready`.'
  return {
    operationId,
    description: `A health check for load balancers and Kubernetes. ${access}`,
    responses: {
      200: { description: successDescription, content },
      503: { description: 'The check failed. The response body lists the reasons.', content },
    },
  }
}

/**
 * The GET routes whose format is defined by other software, such as Prometheus. They are not in the API's route tables.
 */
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
  '/healthz': buildHealthOperation('healthz', 'The probe loop is running and the state database is writable.'),
  '/readyz': buildHealthOperation(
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

function buildRouteOperation(name: string, route: Route, schema: Schema): OpenApiOperation {
  const { on, description, query, body, stream, refusalStatus } = route
  const accessLevel = on === 'socket' ? HTTP_ACCESS_RULES[name as SocketRoute].requiredAccess : on
  // OpenAPI 3.1 cannot describe the items of a stream, so this extension mirrors `itemSchema` from OpenAPI 3.2.
  const content = stream ? { 'text/event-stream': { 'x-itemSchema': schema } } : jsonContent(schema)
  return {
    operationId: name,
    description: [description, ACCESS_NOTES[accessLevel]].filter((part) => part !== '').join('\n\n'),
    ...(accessLevel === 'operator' && { security: [{ token: ['operator'] }] }),
    query,
    body,
    responses: {
      200: { description: 'Success.', content },
      ...(refusalStatus && {
        [refusalStatus]: { description: 'The request was refused. The `ok` field in the response is false.', content },
      }),
    },
  }
}

function buildErrorResponse(): object {
  const rows = Object.entries(API_ERRORS).map(([code, [status, meaning]]) => `| \`${code}\` | ${status} | ${meaning} |`)
  const description = ['The request failed.', '', '| code | status | meaning |', '|---|---|---|', ...rows].join('\n')
  return { description, content: jsonContent(schemaRef('Error')) }
}

function buildParameters(path: string, query: z.ZodType = z.object({})): object[] {
  const { properties = {}, required = [] } = toInputSchema(query)
  const pathParameters = [...path.matchAll(/:(\w+)/g)].map(([, name]) => {
    const idType = path === ROUTES.ignore.path ? ['integer', 'string'] : 'integer'
    return { name, in: 'path', required: true, schema: { type: name === 'id' ? idType : 'string' } }
  })
  const queryParameters = Object.entries(properties as Record<string, Schema>).map(
    ([name, { description, ...schema }]) => {
      return { name, in: 'query', required: required.includes(name), description, schema }
    },
  )
  return [...pathParameters, ...queryParameters]
}

function toInputSchema(schema: z.ZodType): Schema {
  return withoutSchemaId(
    z.toJSONSchema(schema, { io: 'input', override: ({ jsonSchema }) => removeRedundantConstraints(jsonSchema) }),
  )
}

/**
 * Converts all response schemas to JSON Schema in a single call, so that zod emits a `$ref` wherever a response
 * contains one of the `COMPONENT_SCHEMAS`.
 */
function buildResponseSchemas(responses: readonly z.ZodType[]) {
  const registry = z.registry<{ id: string }>()
  for (const [id, schema] of Object.entries(COMPONENT_SCHEMAS)) registry.add(schema, { id })
  const wrappedSchemas = responses.map((response) => z.array(response))
  for (const [index, list] of wrappedSchemas.entries()) registry.add(list, { id: `${index}` })
  const { schemas } = z.toJSONSchema(registry, {
    uri: (id) => schemaRef(id).$ref,
    override: ({ jsonSchema }) => {
      removeRedundantConstraints(jsonSchema)
      // Additional properties are allowed, because responses may gain fields.
      if (jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties
    },
  })
  return {
    components: Object.fromEntries(
      Object.keys(COMPONENT_SCHEMAS).map((name) => [name, withoutSchemaId(schemas[name] as Schema)]),
    ),
    // Each response schema was wrapped in an array above, so return the item schema. The wrapper makes zod emit a
    // `$ref` even if the whole response is a component schema.
    ofAnswer: (response: z.ZodType) => schemas[responses.indexOf(response)]?.items as Schema,
  }
}

function withoutSchemaId({ $schema, $id, ...schema }: Schema): Schema {
  return schema
}

/**
 * Removes the redundant constraints that zod adds: the safe-integer bounds on integers, and the regular expression on
 * date-time strings.
 */
function removeRedundantConstraints(schema: Schema): void {
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum
  if (schema.format === 'date-time') delete schema.pattern
}
