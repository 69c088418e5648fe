import { basename } from 'node:path'
import { formatDurationText } from '../../../core/format.ts'
import { lastOutputLine } from '../../../io/process/last-output-line.ts'
import type { ChildOutcome } from '../../../io/process/run-child.ts'
import type { DeviceError, DeviceErrorCode, OutletReading } from '../../../ports/power-device.ts'

const MAX_OUTLETS = 1024

/**
 * Interprets the result of `status`: exit code 0 means ON and 2 means OFF. Returns undefined if the output contradicts
 * the exit code. The output is checked because programs also exit with 2 on a usage error. Such an error must not be
 * mistaken for OFF.
 */
export function parseOutletState(outcome: ChildOutcome): OutletReading['state'] | undefined {
  if (outcome.termination.kind !== 'exited' || outcome.timedOut || outcome.aborted) return undefined
  const printedState = /\bstatus:\s*(on|off|unknown)\b/i.exec(outcome.stdout)?.[1]?.toLowerCase()
  if (printedState === 'unknown') return [0, 2].includes(outcome.termination.exitCode) ? 'unknown' : undefined
  if (outcome.termination.exitCode === 0) return printedState === 'off' ? undefined : 'on'
  if (outcome.termination.exitCode !== 2 || printedState === 'on') return undefined
  if (printedState === 'off') return 'off'
  const output = `${outcome.stdout}\n${outcome.stderr}`
  return /usage|error|invalid|unknown|unrecognized|traceback|not found|fail/i.test(output) ? undefined : 'off'
}

/**
 * Parses the output of `list` (`outlet,alias`) or `list-status` (`outlet,alias,ON`). Returns an empty array if there
 * are no outlets.
 */
export function parseOutletList(stdout: string): OutletReading[] {
  const readings: OutletReading[] = []
  for (const line of stdout.split('\n').slice(0, MAX_OUTLETS)) {
    const match = /^\s*([^,\s][^,]*),(.*?)(?:,(on|off|unknown))?\s*$/i.exec(line)
    if (!match) continue
    const [, outlet = '', alias = '', state = 'unknown'] = match
    readings.push({
      outlet: outlet.trim(),
      state: state.toLowerCase() as OutletReading['state'],
      ...(alias.trim() !== '' && { alias: alias.trim() }),
    })
  }
  return readings
}

export type AgentRun = {
  /** The configured name or full path of the agent. */
  readonly agent: string
  readonly action: string
  readonly outcome: ChildOutcome
  readonly secrets: readonly string[]
  /** Whether the action turns the power on or off. If so, it may have taken effect even if the agent failed. */
  readonly switchesPower: boolean
}

/** The exit codes of fencing.py and the ClusterLabs API. For `status`, 2 means OFF and is handled separately. */
const ERROR_BY_EXIT_CODE: Readonly<Record<number, DeviceErrorCode>> = {
  2: 'refused',
  3: 'credentials-refused',
  4: 'unreachable',
  5: 'timeout',
  6: 'timeout',
  7: 'timeout',
  8: 'agent-failed',
  9: 'agent-failed',
  10: 'credentials-refused',
  11: 'credentials-refused',
  12: 'no-such-outlet',
}

/** Maps a fence agent's error messages to error codes. This is needed because most agents exit with 1 for any error. */
export const ERROR_BY_MESSAGE: readonly {
  readonly pattern: RegExp
  readonly code: DeviceErrorCode
  readonly hint?: string
}[] = [
  { pattern: /have to set login password|correct privileges/i, code: 'credentials-refused' },
  // SNMP-based agents print the error from Net-SNMP, followed by a generic usage hint.
  {
    pattern: /Returned \d+: .*(?:Timeout|Unknown host)/,
    code: 'unreachable',
    hint: 'check the address and the SNMP community: PDUs do not respond if the community is wrong',
  },
  {
    pattern: /Authentication failure|Unknown user name|Decryption error|authorizationError/,
    code: 'credentials-refused',
  },
  {
    pattern: /Reason: \(?(?:noAccess|notWritable|noSuchName|readOnly)/,
    code: 'refused',
    hint: 'check that the outlet exists, and that the community or user has write access',
  },
  { pattern: /Cannot run command \S*snmp(?:get|set|walk)/, code: 'agent-failed', hint: 'install the package snmp' },
  {
    pattern: /in eaton_set_device.*KeyError/s,
    code: 'protocol-unsupported',
    hint: 'the agent does not support this model: for an ePDU G3 or later, use the nut driver',
  },
  { pattern: /Please use '-h' for usage|^usage:|Unrecognised action/im, code: 'refused' },
  { pattern: /Connection timed out|Timed out waiting to power/i, code: 'timeout' },
  {
    pattern: /Unable to connect\/login/i,
    code: 'unreachable',
    hint: 'the agent cannot distinguish a wrong password from a connection failure',
  },
  { pattern: /Connection lost|Connection refused|No route to host|Network is unreachable/i, code: 'unreachable' },
  {
    pattern: /Unable to obtain correct plug status/i,
    code: 'agent-failed',
    hint: 'the cause may be a wrong password, a wrong outlet or a connection failure',
  },
]

/** Matches option errors, which an agent reports before it contacts the device. */
const OPTION_ERROR_PATTERN =
  /^usage:|Unrecognised action|You have to (?:enter|set|use)|value you have entered|not found or not accessible/im

/** Converts a failed agent run to a device error. */
export function toAgentError(run: AgentRun): DeviceError {
  const { termination } = run.outcome
  const label = `${basename(run.agent)} (${run.action})`
  if (termination.kind === 'not-started') {
    const code = termination.code === 'ABORTED' ? 'aborted' : 'agent-failed'
    return { code, sentence: agentNotStartedMessage(run.agent, termination), mayHaveTakenEffect: false }
  }
  const errorLine = agentErrorLine(run.outcome, run.secrets)
  const error = (code: DeviceErrorCode, sentence: string, mayHaveTakenEffect = run.switchesPower): DeviceError => {
    return { code, sentence: errorLine === '' ? sentence : `${sentence}: ${errorLine}`, mayHaveTakenEffect }
  }
  if (run.outcome.aborted) return error('aborted', `${label} was stopped before it finished`)
  if (run.outcome.timedOut) {
    return error('timeout', `${label} timed out after ${formatDurationText(run.outcome.durationMs)}`)
  }
  if (termination.kind !== 'exited') {
    return error(
      'agent-failed',
      `${label} was killed${termination.kind === 'signalled' ? ` by ${termination.signal}` : ''}`,
    )
  }
  const output = `${run.outcome.stdout}\n${run.outcome.stderr}`
  const knownError = ERROR_BY_MESSAGE.find(({ pattern }) => pattern.test(output))
  const code = ERROR_BY_EXIT_CODE[termination.exitCode] ?? knownError?.code ?? 'agent-failed'
  const hint = knownError?.hint === undefined ? '' : ` (${knownError.hint})`
  const mayHaveLanded = run.switchesPower && !OPTION_ERROR_PATTERN.test(output)
  return error(code, `${label} failed with exit code ${termination.exitCode}${hint}`, mayHaveLanded)
}

function agentNotStartedMessage(agent: string, end: { readonly code: string; readonly sentence: string }): string {
  if (end.code !== 'ENOENT') return end.sentence
  if (agent.startsWith('/')) return `${agent} or its script interpreter does not exist`
  const packageName = agent.replaceAll('_', '-').replace(/^fence-/, 'fence-agents-')
  return `${agent} is not installed: install the Debian package fence-agents (${packageName} in newer releases)`
}

/**
 * Matches lines that do not explain a failure: Python warnings, the source line that follows them, and the usage hint.
 */
const IRRELEVANT_LINE_PATTERN = /DeprecationWarning|SyntaxWarning|^\s*from \w+ import |Please use '-h' for usage/
const LOG_PREFIX_PATTERN =
  /^(?:\d{4}-\d\d-\d\d \d\d:\d\d:\d\d[,.]\d+ )?(?:(?:ERROR|WARNING|CRITICAL|INFO):\s*)?(?:root:)?\s*/

/** Returns the agent's last error line, or else its last line of output, with secrets redacted. */
function agentErrorLine(outcome: ChildOutcome, secrets: readonly string[]): string {
  return lastOutputLine(outcome, secrets, (lines) => {
    const relevant = lines.filter((line) => !IRRELEVANT_LINE_PATTERN.test(line))
    const line = relevant.findLast((text) => /ERROR|Error:/.test(text)) ?? relevant.at(-1)
    return line && withoutOptionValue(line).replace(LOG_PREFIX_PATTERN, '')
  })
}

/**
 * Removes the value from an agent's "Ignoring unknown option" message. The value could be a password whose option name
 * was mistyped.
 */
function withoutOptionValue(line: string): string {
  return line.replace(/(Ignoring unknown option '[^=']*)=.*/, "$1'")
}

/** Returns the options that the agent reported as unknown. */
export function parseUnknownOptions(stderr: string): string[] {
  return [...stderr.matchAll(/Ignoring unknown option '([^=']*)/g)].map(([, name]) => name as string)
}
