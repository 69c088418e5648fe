import { z } from 'zod'
import { duration, secret } from '../../../config/values.ts'
import type { ChannelDriver } from '../../../ports/notifier.ts'
import type { InferSettings } from '../../../ports/settings.ts'

const NO_NUL_BYTES = /^[^\0]*$/
const PROGRAM_PATTERN = /^(?:\/[^\0]+|[^/\0\s][^/\0]*)$/

export const schema = z.strictObject({
  command: z
    .array(z.string().regex(NO_NUL_BYTES))
    .min(1, 'expected a program and its arguments, such as [/usr/local/bin/page, --loud]')
    .refine(
      (argv) => PROGRAM_PATTERN.test(argv[0] ?? ''),
      'the program must be an absolute path or a command name on the PATH',
    )
    .describe(
      'The program to run and its arguments, as a list (no shell), for example a script that controls a modem. It gets the ' +
        'message as JSON on its standard input, and the environment variables WATCHDOG_ALERT_TITLE, WATCHDOG_ALERT_STATUS ' +
        '(firing, resolved or notice), WATCHDOG_ALERT_SEVERITY, WATCHDOG_ALERT_KIND (alerts, digest, drill, test or report), ' +
        'WATCHDOG_ALERT_KEY (the same for every attempt) and WATCHDOG_ALERT_TEXT. Exit code 0 means delivered. Codes 69 ' +
        'and 75 are temporary failures, and 64 and 65 are permanent failures. After any other code, delivery is retried.',
    ),
  env: z
    .record(
      z
        .string()
        .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'expected an environment variable name')
        .refine((name) => !name.startsWith('WATCHDOG_'), 'variables named WATCHDOG_... are set by the watchdog'),
      z.union([z.string().regex(NO_NUL_BYTES), secret()]),
    )
    .prefault({})
    .describe(
      'Environment variables for the program, such as a password given as a secret. The program inherits PATH, HOME and TZ from the watchdog.',
    ),
  timeout: duration(100, 600_000).prefault('30s').describe('How long the program may take before it is killed.'),
})

export type CommandSettings = InferSettings<typeof schema>

/**
 * The channel driver that runs a user's program. It is treated as a local channel by default, because a siren or a
 * modem on this machine still works when the uplink is down.
 */
export const commandChannelDriver = {
  type: 'command',
  schema,
  rate: { burst: 20, refillMs: 1000 },
  local: true,
  schemes: [],
  listServers: () => [],
  canSendProblems: true,
  async create(name, settings, sends) {
    const { CommandNotifier } = await import('./notifier.ts')
    return new CommandNotifier(name, settings, sends)
  },
} satisfies ChannelDriver<CommandSettings>
