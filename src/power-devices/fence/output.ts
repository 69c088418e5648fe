import { basename } from 'node:path'
import type { DeviceError, DeviceErrorCode, OutletReading } from '../../ports/power-device.ts'
import { lastWords } from '../../process/last-words.ts'
import type { ChildOutcome } from '../../process/run-child.ts'

const MAX_OUTLETS = 1024

/**
 * What `status` said: exit code 0 is ON, 2 is OFF. But 2 is also how programs refuse their arguments, and a false OFF
 * would pass for a verified one: with words that speak against it, it is no answer (undefined).
 */
export function stateOf(outcome: ChildOutcome): OutletReading['state'] | undefined {
  if (outcome.end.kind !== 'exited' || outcome.timedOut || outcome.aborted) return undefined
  const said = /\bstatus:\s*(on|off|unknown)\b/i.exec(outcome.stdout)?.[1]?.toLowerCase()
  if (said === 'unknown') return [0, 2].includes(outcome.end.exitCode) ? 'unknown' : undefined
  if (outcome.end.exitCode === 0) return said === 'off' ? undefined : 'on'
  if (outcome.end.exitCode !== 2 || said === 'on') return undefined
  if (said === 'off') return 'off'
  const words = `${outcome.stdout}\n${outcome.stderr}`
  return /usage|error|invalid|unknown|unrecognized|traceback|not found|fail/i.test(words) ? undefined : 'off'
}

/** The lines of `list` (`outlet,alias`) and `list-status` (`outlet,alias,ON`). Empty where the agent has no outlets. */
export function outletsOf(stdout: string): OutletReading[] {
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
  /** As configured: a name or a full path. */
  readonly agent: string
  readonly action: string
  readonly outcome: ChildOutcome
  readonly secrets: readonly string[]
  /** Whether it was ordered to switch: only then can anything have landed. */
  readonly switches: boolean
}

/** Exit codes of the agents' library (fencing.py) and of ClusterLabs' API. 2 is OFF for `status` and handled there. */
const BY_EXIT_CODE: Readonly<Record<number, DeviceErrorCode>> = {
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

/** Most agents end with 1 whatever went wrong: their own message says more. */
const BY_MESSAGE: readonly { readonly says: RegExp; readonly code: DeviceErrorCode; readonly hint?: string }[] = [
  { says: /have to set login password|correct privileges/i, code: 'credentials-refused' },
  // The SNMP agents pass on the words of Net-SNMP, followed by the call to read the help.
  {
    says: /Returned \d+: .*(?:Timeout|Unknown host)/,
    code: 'unreachable',
    hint: 'check the address and the community: a PDU does not answer a wrong community',
  },
  { says: /Authentication failure|Unknown user name|Decryption error|authorizationError/, code: 'credentials-refused' },
  {
    says: /Reason: \(?(?:noAccess|notWritable|noSuchName|readOnly)/,
    code: 'refused',
    hint: 'check that the outlet exists, and that the community or user has write access',
  },
  { says: /Cannot run command \S*snmp(?:get|set|walk)/, code: 'agent-failed', hint: 'install the package snmp' },
  {
    says: /in eaton_set_device.*KeyError/s,
    code: 'protocol-unsupported',
    hint: 'the agent does not know this model: for an ePDU G3 or later, use the nut driver',
  },
  { says: /Please use '-h' for usage|^usage:|Unrecognised action/im, code: 'refused' },
  { says: /Connection timed out|Timed out waiting to power/i, code: 'timeout' },
  {
    says: /Unable to connect\/login/i,
    code: 'unreachable',
    hint: 'the agent does not distinguish a wrong password from no connection',
  },
  { says: /Connection lost|Connection refused|No route to host|Network is unreachable/i, code: 'unreachable' },
  {
    says: /Unable to obtain correct plug status/i,
    code: 'agent-failed',
    hint: 'a wrong password, a wrong outlet or no connection: the agent does not say which',
  },
]

/** Said of the options, before the agent speaks to the device. */
const BEFORE_CONTACT =
  /^usage:|Unrecognised action|You have to (?:enter|set|use)|value you have entered|not found or not accessible/im

/** Why a run did not succeed. */
export function agentError(run: AgentRun): DeviceError {
  const { end } = run.outcome
  const what = `${basename(run.agent)} (${run.action})`
  if (end.kind === 'not-started') {
    const code = end.code === 'ABORTED' ? 'aborted' : 'agent-failed'
    return { code, sentence: missingSentence(run.agent, end), mayHaveLanded: false }
  }
  const words = agentWords(run.outcome, run.secrets)
  const error = (code: DeviceErrorCode, sentence: string, mayHaveLanded = run.switches): DeviceError => {
    return { code, sentence: words === '' ? sentence : `${sentence}: ${words}`, mayHaveLanded }
  }
  if (run.outcome.aborted) return error('aborted', `${what} was ended before it had finished`)
  if (run.outcome.timedOut) {
    return error('timeout', `${what} was ended after ${Math.round(run.outcome.durationMs / 1000)} s without an answer`)
  }
  if (end.kind !== 'exited') {
    return error('agent-failed', `${what} was killed${end.kind === 'signalled' ? ` by ${end.signal}` : ''}`)
  }
  const output = `${run.outcome.stdout}\n${run.outcome.stderr}`
  const known = BY_MESSAGE.find(({ says }) => says.test(output))
  const code = BY_EXIT_CODE[end.exitCode] ?? known?.code ?? 'agent-failed'
  const hint = known?.hint === undefined ? '' : ` (${known.hint})`
  const mayHaveLanded = run.switches && !BEFORE_CONTACT.test(output)
  return error(code, `${what} failed with exit code ${end.exitCode}${hint}`, mayHaveLanded)
}

function missingSentence(agent: string, end: { readonly code: string; readonly sentence: string }): string {
  if (end.code !== 'ENOENT') return end.sentence
  if (agent.startsWith('/')) return `${agent} does not exist, or the interpreter that it names does not`
  const own = agent.replaceAll('_', '-').replace(/^fence-/, 'fence-agents-')
  return `${agent} is not installed: it comes with the Debian package fence-agents, in newer releases with ${own}`
}

/** Lines that say nothing of the cause: Python's own warnings with the line of code below them, and the call to read the help. */
const NOISE = /DeprecationWarning|SyntaxWarning|^\s*from \w+ import |Please use '-h' for usage/
const PREFIX = /^(?:\d{4}-\d\d-\d\d \d\d:\d\d:\d\d[,.]\d+ )?(?:(?:ERROR|WARNING|CRITICAL|INFO):\s*)?(?:root:)?\s*/

/** What an agent said of its failure: the last error, else the last line of anything. Holds no secret. */
function agentWords(outcome: ChildOutcome, secrets: readonly string[]): string {
  return lastWords(outcome, secrets, (lines) => {
    const relevant = lines.filter((line) => !NOISE.test(line))
    const line = relevant.findLast((text) => /ERROR|Error:/.test(text)) ?? relevant.at(-1)
    return line && withoutOptionValue(line).replace(PREFIX, '')
  })
}

/** An option that the agent does not know is repeated with its value, which may be a mistyped password's. */
function withoutOptionValue(line: string): string {
  return line.replace(/(Ignoring unknown option '[^=']*)=.*/, "$1'")
}

/** The options that the agent said it does not know. */
export function unknownOptions(stderr: string): string[] {
  return [...stderr.matchAll(/Ignoring unknown option '([^=']*)/g)].map(([, name]) => name as string)
}
