import type { DeviceErrorCode, Outcome } from '../../../ports/power-device.ts'
import { lastWords } from '../../../process/last-words.ts'
import { runChild } from '../../../process/run-child.ts'
import { LoginPause } from '../../login-pause.ts'
import { failed } from '../../verified-device.ts'
import type { IpmiSettings } from './driver.ts'

/** Left to itself ipmitool asks the BMC for its suites, which costs ten seconds with one that does not answer that. */
const USUAL_CIPHERS = [3, 17]
const MAX_PASSWORD_BYTES = 20

/** What ipmitool 1.8.19 prints with `-v`; it exits with 1 for all of them. */
const FAILURES: readonly (readonly [RegExp, DeviceErrorCode, string])[] = [
  [/RAKP 2 HMAC is invalid/, 'credentials-refused', 'it refuses the password'],
  [/unauthorized name/, 'credentials-refused', 'it does not know the username'],
  [
    /(?:unauthorized|invalid) role|Privilege Level to \w+ failed:/,
    'credentials-refused',
    'its user lacks the privilege to control power',
  ],
  [
    /invalid \w+ algorithm|no matching cipher suite/,
    'protocol-unsupported',
    'it refuses the cipher suite: set cipher to one that is enabled in the BMC',
  ],
  [/insufficient resources/, 'refused', 'it has no free session'],
  [
    /Get Auth Capabilities error|no response from RAKP/,
    'unreachable',
    'no reply: check the address, and that IPMI over LAN is enabled in the BMC',
  ],
  [/Unable to send RAW command .*rsp=0x(?:c1|d4)/, 'not-supported', 'it does not offer the command'],
]

/** Asks a BMC questions, and learns its cipher suite. The password is passed in the environment. */
export class Ipmitool {
  readonly #settings: IpmiSettings
  readonly #pause = new LoginPause(() => performance.now())
  /** The suite that worked last. */
  cipher: number

  constructor(settings: IpmiSettings) {
    this.#settings = settings
    this.cipher = settings.cipher ?? (USUAL_CIPHERS[0] as number)
  }

  /** The standard output of `ipmitool COMMAND`. */
  async ask(command: readonly string[], signal: AbortSignal): Promise<Outcome<string>> {
    const password = this.#settings.password.reveal()
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      return failed(
        'credentials-refused',
        `the password is longer than the ${MAX_PASSWORD_BYTES} bytes that IPMI allows`,
      )
    }
    const paused = this.#pause.holds(password)
    if (paused !== undefined) return failed('credentials-refused', paused)
    let answer = await this.#run(command, password, signal)
    if (!answer.ok && answer.error.code === 'protocol-unsupported' && this.#settings.cipher === undefined) {
      this.cipher = USUAL_CIPHERS.find((other) => other !== this.cipher) as number
      answer = await this.#run(command, password, signal)
    }
    if (answer.ok) this.#pause.accepted()
    else if (answer.error.code === 'credentials-refused') this.#pause.refused(password)
    return answer
  }

  async #run(command: readonly string[], password: string, signal: AbortSignal): Promise<Outcome<string>> {
    const { ipmitool, address, port, username, privilege, timeout } = this.#settings
    // It greets in two ways, each twice, and waits longer each time.
    const retrySeconds = Math.max(1, Math.floor(timeout / 7000))
    const options = {
      I: 'lanplus',
      H: address,
      p: port,
      U: username,
      L: privilege,
      C: this.cipher,
      N: retrySeconds,
      R: 2,
    }
    const args = [
      ...Object.entries(options).flatMap(([flag, value]) => [`-${flag}`, String(value)]),
      '-E',
      '-v',
      ...command,
    ]
    const run = await runChild({
      command: ipmitool,
      args,
      env: { IPMI_PASSWORD: password },
      timeoutMs: timeout,
      signal,
    })
    if (run.aborted) return failed('aborted', 'the call was cancelled')
    if (run.timedOut) return failed('timeout', 'no reply in time')
    if (run.end.kind === 'not-started') {
      return failed(
        'agent-failed',
        run.end.code === 'ENOENT' ? `${ipmitool} is missing: install the package ipmitool` : run.end.sentence,
      )
    }
    if (run.end.kind === 'exited' && run.end.exitCode === 0) return { ok: true, value: run.stdout }
    const known = FAILURES.find(([words]) => words.test(run.stderr))
    return known === undefined
      ? failed('agent-failed', `ipmitool failed: ${lastWords(run, [password])}`)
      : failed(known[1], known[2])
  }
}
