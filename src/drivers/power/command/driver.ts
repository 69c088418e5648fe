import { z } from 'zod'
import { duration, secret } from '../../../config/values.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'

const NO_NUL_BYTES = /^[^\0]*$/
const PROGRAM_PATTERN = /^(?:\/[^\0]+|[^/\0\s][^/\0]*)$/

const argvSchema = () =>
  z
    .array(z.string().regex(NO_NUL_BYTES))
    .min(1, 'expected a program and its arguments, such as [/usr/local/bin/outlet, --quiet]')
    .refine(
      (argv) => PROGRAM_PATTERN.test(argv[0] ?? ''),
      'the program must be an absolute path or a command name on the PATH',
    )

const singleLineSchema = () => z.string().regex(/^[^\r\n\0]+$/, 'expected a single line of text')

/** The driver-specific settings of a `command` power device. Outlet labels and limits are not part of this schema. */
export const schema = z.strictObject({
  command: z
    .union(
      [
        argvSchema(),
        z.strictObject({
          status: argvSchema(),
          off: argvSchema(),
          on: argvSchema(),
          identify: argvSchema().optional(),
        }),
      ],
      {
        error: 'expected a program and its arguments, or separate commands for status, off and on',
      },
    )
    .describe(
      'The program to run and its arguments, as a list (no shell). A single list is run with the action (status, off or on) and ' +
        'the outlet as its last two arguments. Alternatively, specify one list each for status, off, on and optionally identify. These are ' +
        'run as given, with {outlet} replaced in the arguments. The environment always contains WATCHDOG_ACTION, WATCHDOG_OUTLET ' +
        'and WATCHDOG_DEVICE. Exit code 0 means success, 69 means that the device is not responding, and 77 means that it rejected the ' +
        'credentials. The status command must print one line: on or off, followed by the power draw in watts if the device has a meter (on 61.5). The status command is ' +
        'required, because the watchdog uses it to confirm that the outlet actually switched. The identify command must print ' +
        'the device ID on one line.',
    ),
  outletNames: z
    .array(singleLineSchema())
    .min(1)
    .refine((names) => new Set(names).size === names.length, 'an outlet is listed twice')
    .optional()
    .describe(
      'The names of the outlets that the program controls. Omit this if it switches a single device; the outlet name is then empty.',
    ),
  env: z
    .record(
      z
        .string()
        .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'expected an environment variable name')
        .refine((name) => !name.startsWith('WATCHDOG_'), 'variables named WATCHDOG_... are set by the watchdog'),
      z.union([z.string().regex(NO_NUL_BYTES), secret()]),
    )
    .default({})
    .describe(
      'Environment variables for the program, such as a password given as a secret. The program inherits PATH, HOME and TZ from the watchdog.',
    ),
  id: singleLineSchema()
    .max(200)
    .optional()
    .describe('The expected ID of the device. If an identify command is configured, its output must match this ID.'),
  timeout: duration(100).default(30_000).describe('How long one run of the program may take before it is killed.'),
  verifyWithin: duration()
    .default(10_000)
    .describe('How long to wait after switching for the status command to report the new state.'),
})

export type CommandSettings = z.output<typeof schema>

/** The time needed to stop a timed-out program. It covers SIGTERM, SIGKILL and reading the remaining output. */
const KILL_MARGIN_MS = 3000

/** The power driver that runs a user's program. */
export const commandDriver = {
  driver: 'command',
  schema,
  getAddressing: ({ outletNames }) => {
    if (!Array.isArray(outletNames)) return { outlet: 'none' }
    return { outlet: 'required', names: outletNames.filter((name) => typeof name === 'string') }
  },
  endpoint: ({ command }) => JSON.stringify(command),
  listServers: () => [],
  // The worst case is the sum of three durations: the on or off command, the whole verification period, and one status
  // command. The last status command can start just before the verification period ends.
  slowestCommandMs: (settings) => 2 * (settings.timeout + KILL_MARGIN_MS) + settings.verifyWithin,
  async create(name, settings) {
    const { CommandDevice } = await import('./device.ts')
    return new CommandDevice(name, settings)
  },
} satisfies PowerDriver<CommandSettings>
