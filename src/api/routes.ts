import { z } from 'zod'
import { DAY_MS } from '../core/time.ts'
import { ALERT_ROUTES } from './alerts.ts'
import { APPLICATION_ROUTES } from './applications.ts'
import { AUDIT_ROUTES } from './audit.ts'
import { BACKUP_ROUTES } from './backups.ts'
import { CHECK_ROUTES } from './checks.ts'
import { CLUSTER_ROUTES } from './cluster.ts'
import { EVENTS_ROUTE, eventSchema, streamQuery } from './events.ts'
import { GUEST_ORDER_ROUTES } from './guest-orders.ts'
import { GUEST_WATCHDOG_ROUTES } from './guest-watchdog.ts'
import { PATCHING_ROUTES } from './patching.ts'
import { ORDERS_ROUTE, outletsResponse } from './power.ts'
import { PROBLEM_ROUTES } from './problems.ts'
import { REBOOT_ROUTES } from './reboots.ts'
import type { Route } from './route.ts'
import { HEALTH_ROUTE, HOST_ROUTE, STATUS_ROUTE } from './status.ts'
import { UPDATE_ROUTES } from './updates.ts'
import { UPS_ROUTES } from './ups.ts'
import { WHAT_IF_ROUTES } from './what-if.ts'

const reloadResponse = z.object({
  ok: z.boolean(),
  sentence: z.string(),
  applied: z.array(z.string()).optional().describe('the configuration sections whose changes have been applied'),
  needsRestart: z.array(z.string()).optional().describe('the changes that take effect only after a restart'),
})

export const backupRequest = z.strictObject({
  file: z
    .string()
    .max(4096)
    .startsWith('/', 'expected an absolute path')
    .describe('the path of the backup file, which must not exist yet'),
})

const backupResponse = z.object({ file: z.string() })

const exportResponse = z
  .unknown()
  .describe('the current state in the format that `plan FILE` reads; it contains no secrets')

export const supportQuery = z.object({
  periodMs: z.coerce.number().positive().default(DAY_MS).describe('how far back the file goes'),
  journals: z.enum(['true', 'false']).optional().describe('whether to add the nodes’ journals'),
  sentences: z.enum(['true', 'false']).optional().describe('whether to add free text, which may be private'),
})

/** All routes of the API. The server, the command-line client and the OpenAPI document are derived from this table. */
export const ROUTES = {
  status: STATUS_ROUTE,
  host: HOST_ROUTE,
  events: EVENTS_ROUTE,
  outlets: {
    method: 'GET',
    path: '/api/v1/outlets',
    on: 'both',
    description: 'Power devices and outlets.',
    response: outletsResponse,
  },
  health: HEALTH_ROUTE,
  stream: {
    method: 'GET',
    path: '/api/v1/events/stream',
    on: 'socket',
    description:
      'Streams new events as server-sent events, with the event’s ID in `id` and its JSON in `data`. ' +
      'With `after`, stored events are sent first, so that no events are missed after reconnecting.',
    query: streamQuery,
    response: eventSchema,
    stream: true,
  },
  orders: ORDERS_ROUTE,
  reload: {
    method: 'POST',
    path: '/api/v1/reload',
    on: 'socket',
    description: 'Reloads the configuration. If the new one is invalid, the old one stays in effect.',
    response: reloadResponse,
    refusalStatus: 409,
  },
  backup: {
    method: 'POST',
    path: '/api/v1/backup',
    on: 'socket',
    description:
      'Writes a consistent copy of the state to a new file, using the permissions of the user that runs the watchdog.',
    body: backupRequest,
    response: backupResponse,
  },
  export: {
    method: 'GET',
    path: '/api/v1/export',
    on: 'socket',
    description: 'Exports the current state as input for the `plan` command.',
    response: exportResponse,
  },
  support: {
    method: 'GET',
    path: '/api/v1/support',
    on: 'socket',
    description: 'Builds the file that the `support` command writes.',
    query: supportQuery,
    response: z.unknown(),
  },
  openApi: {
    method: 'GET',
    path: '/api/v1/openapi.json',
    on: 'both',
    description: 'The OpenAPI 3.1 specification of this API.',
    response: z.unknown(),
  },
  ...PROBLEM_ROUTES,
  ...ALERT_ROUTES,
  ...CLUSTER_ROUTES,
  ...CHECK_ROUTES,
  ...BACKUP_ROUTES,
  ...REBOOT_ROUTES,
  ...AUDIT_ROUTES,
  ...GUEST_ORDER_ROUTES,
  ...APPLICATION_ROUTES,
  ...WHAT_IF_ROUTES,
  ...GUEST_WATCHDOG_ROUTES,
  ...UPDATE_ROUTES,
  ...PATCHING_ROUTES,
  ...UPS_ROUTES,
} as const satisfies Record<string, Route>

export type RouteName = keyof typeof ROUTES
