import { readFileSync } from 'node:fs'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { parse } from 'yaml'
import { alertingWithProblems } from '../../test/faces/alert-situation.ts'
import { call, startTestServer, type TestServer } from '../../test/faces/serving.ts'
import { powerCyclingState } from '../../test/faces/situation.ts'
import { HOOK_ROUTES } from '../api/hooks.ts'
import { buildOpenApiDocument } from '../api/openapi.ts'
import { ROUTES } from '../api/routes.ts'
import { createAuthenticatedApp } from './access/authenticated-app.ts'
import { createSocketApp } from './apps.ts'
import { createBaseApp } from './base-app.ts'
import { createMetrics } from './metrics/metrics.ts'

let served: TestServer
beforeEach(async () => {
  served = await startTestServer()
})
afterEach(() => served.close())

const document = JSON.parse(JSON.stringify(buildOpenApiDocument()))
const read = (path: string) => readFileSync(new URL(`../../docs/${path}`, import.meta.url), 'utf8')
const operations = Object.entries<Record<string, { operationId: string }>>(document.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({ path, method, ...operation })),
)

// Ajv does not know the OpenAPI keywords around the schemas.
const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(document, 'api')

/** Returns the ways in which `value` violates the JSON schema at the given place in an operation. */
function violations(value: unknown, path: string, method: string, place: string) {
  const pointer = `/paths/${encodeURIComponent(path.replaceAll('/', '~1'))}/${method}/${place}`
  const validate = ajv.compile({ $ref: `api#${pointer}/content/application~1json/schema` })
  return validate(value) ? [] : validate.errors
}

test('the document is valid OpenAPI 3.1, and its references resolve', async () => {
  const validator = new Validator()
  expect(await validator.validate(structuredClone(document))).toEqual({ valid: true })
  expect(validator.version).toBe('3.1')
  expect(() => validator.resolveRefs()).not.toThrow()
  expect(new Set(operations.map(({ operationId }) => operationId)).size).toBe(operations.length)
})

test('the document lists exactly the routes that the socket, the port and the hooks serve', async () => {
  const { daemon, access } = served
  const metrics = createMetrics(daemon)
  const closeSignal = new AbortController().signal
  const control = createSocketApp({ daemon, metrics, closeSignal })
  const port = await createAuthenticatedApp({ daemon, access, control, closeSignal }, createBaseApp())
  metrics.close()
  // The wildcard routes are middleware, the page's files and its private routes.
  const routes = [...control.routes, ...port.routes, ...Object.values(HOOK_ROUTES)]
    .filter(({ path }) => !path.includes('*'))
    .flatMap(({ method, path }) => method.split(' or ').map((one) => `${one.toLowerCase()} ${path}`))
  const listed = operations.map(({ method, path }) => `${method} ${path.replace(/\{(\w+)\}/g, ':$1')}`)
  expect(new Set(listed)).toEqual(new Set(routes))
})

test('real responses, with their former names, match the schemas of the document', async () => {
  served.daemon.current = powerCyclingState()
  served.daemon.alerting = alertingWithProblems()
  served.daemon.report('host-up', 'pve1 is up.')
  const reads = ['status', 'hosts/{host}', 'events', 'outlets', 'alerts', 'alerts/{id}', 'alerting', 'deliveries']
  for (const path of ['/healthz', ...reads.map((name) => `/api/v1/${name}`)]) {
    const { status, body } = await call(served.socketPath, 'GET', path.replace('{host}', 'pve1').replace('{id}', '11'))
    expect([status, violations(body, path, 'get', 'responses/200')], path).toEqual([200, []])
    expect(violations({}, path, 'get', 'responses/200'), path).not.toEqual([])
  }
})

test('the schema of an order accepts what the server accepts, and rejects what it rejects', async () => {
  const order = { order: 'pause', target: 'pve1', reason: 'work', by: 'test' }
  for (const body of [order, { ...order, order: 'explode' }, { ...order, reason: 'two\nlines' }, { ...order, x: 1 }]) {
    const { status } = await call(served.socketPath, 'POST', ROUTES.orders.path, JSON.stringify(body))
    expect(violations(body, ROUTES.orders.path, 'post', 'requestBody')?.length === 0).toBe(status !== 400)
  }
})

test('the socket and the port serve the document, and the port asks for a login if reading needs one', async () => {
  const onPort = () => fetch(`${served.url}/api/v1/openapi.json`)
  expect(await (await onPort()).json()).toEqual(document)
  served.configure({ read: 'login' })
  expect((await onPort()).status).toBe(401)
  expect((await call(served.socketPath, 'GET', '/api/v1/openapi.json')).body).toEqual(document)
})

test('docs/openapi.yaml holds the document that is served', () => {
  expect(parse(read('openapi.yaml'))).toEqual(document)
})
