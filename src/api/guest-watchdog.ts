import { z } from 'zod'
import { GUEST_SYSTEMS, WATCHDOG_ACTIONS, WATCHDOG_VERDICTS } from '../core/state/features/guests.ts'
import type { Route } from './route.ts'

const shortString = z.string().min(1).max(200)

const guestSelector = z.strictObject({
  guest: shortString.describe('the guest’s name, its VMID, or an ID such as qemu/100'),
  cluster: shortString
    .optional()
    .describe('the cluster name; required if the guest’s name or ID exists in more than one cluster'),
})
const guestWatchdogRequest = guestSelector.extend({ by: shortString })

const watchdogActionSchema = z.enum(WATCHDOG_ACTIONS)
const watchdogDeviceSchema = z.object({ model: z.string(), action: watchdogActionSchema }).optional()

const guestWatchdogStatusSchema = z.object({
  cluster: z.string(),
  guest: z.string(),
  name: z.string(),
  node: z.string(),
  verdict: z.enum(WATCHDOG_VERDICTS),
  sentence: z.string(),
  device: watchdogDeviceSchema.describe('the VM’s current watchdog device'),
  pending: z
    .object({ device: watchdogDeviceSchema, sentence: z.string() })
    .optional()
    .describe('the pending change that will take effect when the VM next starts'),
  inside: z
    .object({
      kernel: z.string(),
      module: z.enum(['loaded', 'available', 'missing']),
      blacklists: z.array(z.string()),
      feeders: z.array(z.object({ timer: z.string(), program: z.string() })),
    })
    .optional(),
  trouble: z.string().optional().describe('why the guest’s operating system could not be inspected'),
  system: z.enum(GUEST_SYSTEMS).optional(),
  resets: z.object({ watchdog: z.number(), probable: z.number(), recovery: z.number() }),
  untestable: z.string().optional().describe('why the VM’s watchdog cannot be tested right now'),
})
export type GuestWatchdogResponse = z.infer<typeof guestWatchdogStatusSchema>

const watchdogTestSchema = z.object({ state: z.enum(['running', 'passed', 'failed']), sentence: z.string() })

export const GUEST_WATCHDOG_ROUTES = {
  guestWatchdog: {
    method: 'GET',
    path: '/api/v1/guest-watchdog',
    on: 'socket',
    description: 'Inspects a VM’s watchdog. Takes a few seconds.',
    query: guestSelector,
    response: guestWatchdogStatusSchema,
  },
  enableGuestWatchdog: {
    method: 'POST',
    path: '/api/v1/guest-watchdog/enable',
    on: 'socket',
    description: 'Adds an i6300esb watchdog device to a VM. The VM is not restarted.',
    body: guestWatchdogRequest.extend({
      action: watchdogActionSchema
        .optional()
        .describe(
          'the action to take when the VM’s watchdog expires; defaults to the current action, or `reset` if there is none',
        ),
      inside: z.boolean().default(false).describe('also configure systemd in the guest to feed the watchdog'),
    }),
    response: guestWatchdogStatusSchema,
  },
  disableGuestWatchdog: {
    method: 'POST',
    path: '/api/v1/guest-watchdog/disable',
    on: 'socket',
    description: 'Removes a VM’s watchdog. The VM is not restarted.',
    body: guestWatchdogRequest,
    response: guestWatchdogStatusSchema,
  },
  testGuestWatchdog: {
    method: 'POST',
    path: '/api/v1/guest-watchdog/test',
    on: 'socket',
    description: 'Crashes a VM’s kernel to test its watchdog. Responds once the test has started.',
    body: guestWatchdogRequest.extend({ confirm: shortString.describe('the VM’s name, as confirmation') }),
    response: watchdogTestSchema,
  },
  guestWatchdogTest: {
    method: 'GET',
    path: '/api/v1/guest-watchdog/last-test',
    on: 'socket',
    description: 'Returns the progress or result of a VM’s most recent watchdog test.',
    query: guestSelector,
    response: watchdogTestSchema,
  },
} as const satisfies Record<string, Route>
