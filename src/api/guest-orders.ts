import { z } from 'zod'
import { orderResponse } from './power.ts'
import type { Route } from './route.ts'
import { singleLineString } from './values.ts'

export const guestOrderRequest = z.strictObject({
  by: singleLineString(255).describe('the caller’s name, which is recorded in the event history'),
  cluster: singleLineString(255).describe('the configured cluster name'),
  guest: z
    .string()
    .regex(/^(?:qemu|lxc)\/\d{3,9}$/, 'expected a guest ID such as qemu/100 or lxc/101')
    .describe('the guest ID, such as `qemu/100` or `lxc/101`'),
})

const COMMON_ROUTE_FIELDS = {
  method: 'POST',
  on: 'socket',
  body: guestOrderRequest,
  response: orderResponse,
  refusalStatus: 409,
} as const

export const GUEST_ORDER_ROUTES = {
  startGuest: {
    ...COMMON_ROUTE_FIELDS,
    path: '/api/v1/guests/start',
    description:
      'Starts a stopped guest that is set to start at boot, or that ran earlier and was not stopped by a person. Responds once the guest is running. For a guest in HA’s error state, responds at once with the code `starting`.',
  },
  resumeGuest: {
    ...COMMON_ROUTE_FIELDS,
    path: '/api/v1/guests/resume',
    description: 'Resumes a VM that is paused or frozen by an I/O error, if its storage has recovered.',
  },
  restartGuest: {
    ...COMMON_ROUTE_FIELDS,
    path: '/api/v1/guests/restart',
    description:
      'Reboots a guest in which an application is down, even if restarts are not allowed for it. Responds with the code `restarting` once Proxmox has accepted the request.',
  },
  resetGuest: {
    ...COMMON_ROUTE_FIELDS,
    path: '/api/v1/guests/reset',
    description:
      'Resets a VM that is reported as hung and still shows no sign of life, even if `guests.recover` is off. Its unsaved data is lost. If its QEMU process is frozen, the VM is stopped and started, which applies its pending changes.',
  },
} as const satisfies Record<string, Route>
