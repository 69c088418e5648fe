import type { Variables } from '../../core/variable-advice.ts'

export type Environment = Readonly<Record<string, string | undefined>>

type Variable = {
  readonly name: string
  /** The configuration key that the variable sets, as shown in the generated documentation. */
  readonly configKey: string
  readonly description: string
  readonly example: string
}

/**
 * The environment variables that configure the watchdog. They can be used without a configuration file, and all except
 * MODE override the file. This list is used to load, detect and document the configuration.
 */
export const ENVIRONMENT_VARIABLES = [
  {
    name: 'MODE',
    configKey: '`mode` (only without a configuration file)',
    description: '`dry-run` only reports power operations; `act` performs them. Default: `act`.',
    example: 'dry-run',
  },
  {
    name: 'HOSTS',
    configKey: '`hosts` (replaces the whole list)',
    description:
      'Comma-separated list of hosts, each as `NAME=ADDRESS@OUTLET`. A host without `@OUTLET` is only monitored. IPv6 addresses go in brackets. Each host must respond on port 8006, so a NAS needs a file with `probes: [icmp]`.',
    example: 'pve1=192.168.1.105@0,pve2=192.168.1.106',
  },
  {
    name: 'KASA_IP',
    configKey: '`address` of the kasa device',
    description: 'Address of the power strip.',
    example: '192.168.1.205',
  },
  {
    name: 'KASA_USERNAME',
    configKey: '`username` of the kasa device',
    description: 'E-mail address of the strip’s TP-Link account.',
    example: 'me@example.com',
  },
  {
    name: 'KASA_PASSWORD',
    configKey: '`password` of the kasa device',
    description:
      'Password of the TP-Link account. The variable is read each time the password is needed, and its value is never displayed.',
    example: '(secret)',
  },
  {
    name: 'CHECK_INTERVAL',
    configKey: '`rounds.interval`',
    description: 'Interval between checks of each host.',
    example: '30',
  },
  {
    name: 'FAILURE_THRESHOLD',
    configKey: '`rounds.failureThreshold`',
    description: 'Number of consecutive checks without a reply before a host is considered dead.',
    example: '3',
  },
  {
    name: 'BOOT_WAIT_TIME',
    configKey: '`recovery.offHold`',
    description:
      'How long the power stays off in a power cycle. A host then has as long to boot, and at least ten minutes.',
    example: '600',
  },
  {
    name: 'MAX_POWER_CYCLES',
    configKey: '`recovery.maxCyclesPerOutage`',
    description: 'Maximum number of power cycles per outage.',
    example: '5',
  },
  {
    name: 'METRICS_PORT',
    configKey: '`http.port`',
    description: 'TCP port for metrics and the HTTP API.',
    example: '8000',
  },
  {
    name: 'HTTP_READ',
    configKey: '`http.read`',
    description:
      'What other machines can read without a login. `local`: the metrics. `everybody`: also the web page and the API. `login`: nothing.',
    example: 'login',
  },
  {
    name: 'ALERTS_RING',
    configKey: '`alerts.ring`',
    description: 'Which problems ring. `when-needed`: those that need you. `critical`: all with a critical alert.',
    example: 'critical',
  },
  {
    name: 'RUNS_IN',
    configKey: '`runsIn`',
    description: 'ID of the guest that the watchdog runs in, or `none` if that guest is on none of the hosts.',
    example: 'none',
  },
  {
    name: 'ACCEPT_SELF_CUT',
    configKey: '`recovery.acceptSelfCut`',
    description: '`true` accepts the risk that a watchdog that cannot know where it runs cuts its own power.',
    example: 'false',
  },
] as const satisfies readonly Variable[]

export type VariableName = (typeof ENVIRONMENT_VARIABLES)[number]['name']

/** The environment variable that holds the path of the configuration file. `--config` takes precedence. */
export const CONFIG_FILE_VARIABLE = 'PROXMOX_WATCHDOG_CONFIG'

/** The environment variable in which systemd passes the path of the unit's `StateDirectory=`. */
export const STATE_DIRECTORY_VARIABLE = 'STATE_DIRECTORY'

/**
 * Returns the value of an environment variable, or undefined if it is unset or empty. Strips trailing comments, quotes
 * and Windows line endings. (systemd and Docker's --env-file keep trailing comments, and Docker also keeps quotes.) Do
 * not use this function for passwords, which may contain such characters.
 */
export function readVariable(env: Environment, name: string): string | undefined {
  const value = env[name]
    ?.replace(/\s#\s.*$/s, '')
    .trim()
    .replace(/^(["'])(.*)\1$/s, '$2')
    .trim()
  return value === undefined || value === '' ? undefined : value
}

/** Returns the configuration variables that are set. MODE is excluded because it may be set for another program. */
export function definedVariableNames(env: Environment): VariableName[] {
  return ENVIRONMENT_VARIABLES.map(({ name }) => name).filter(
    (name) => name !== 'MODE' && readVariable(env, name) !== undefined,
  )
}

/** Returns the variables that advice has to respect, or undefined if there are none. */
export function findVariablesInUse(env: Environment, hasFile: boolean): Variables | undefined {
  const names = definedVariableNames(env).filter((name) => name !== 'KASA_USERNAME' && name !== 'KASA_PASSWORD')
  return names.length === 0 ? undefined : { names, hasFile }
}
