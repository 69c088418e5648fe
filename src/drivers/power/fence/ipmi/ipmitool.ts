import { reportExchange } from '../../../../io/device-exchanges.ts'
import { chooseProgramAddress } from '../../../../io/dns/address-book.ts'
import { lastOutputLine } from '../../../../io/process/last-output-line.ts'
import { runChild } from '../../../../io/process/run-child.ts'
import type { DeviceErrorCode, DeviceOutcome } from '../../../../ports/power-device.ts'
import { LoginBackoff } from '../../login-backoff.ts'
import { failed } from '../../verified-device.ts'
import type { IpmiSettings } from './driver.ts'

/**
 * The cipher suites to try by default. A suite is always passed to ipmitool explicitly. Otherwise ipmitool would query
 * the BMC for its supported suites, which takes 10 s if the BMC ignores the query.
 */
const DEFAULT_CIPHERS = [3, 17]
const MAX_PASSWORD_BYTES = 20
const INSUFFICIENT_PRIVILEGE_MESSAGE =
  'the BMC user lacks the privilege to control power, or the cipher suite is limited to a lower privilege level'

/** The error messages that ipmitool 1.8.19 prints with `-v`. It exits with 1 for all of them. */
export const KNOWN_ERRORS: readonly (readonly [RegExp, DeviceErrorCode, string])[] = [
  [/RAKP 2 HMAC is invalid/, 'credentials-refused', 'the BMC rejected the password'],
  [/unauthorized name/, 'credentials-refused', 'the BMC does not recognize the username'],
  [/insufficient resources/, 'refused', 'the BMC has too many open sessions'],
  // The request that opens a session contains no user name. An "invalid role" error at that step is therefore caused by
  // the cipher suite, not by the user's privileges.
  [
    /Error in open session response|invalid \w+ algorithm|no matching cipher suite|is not what we requested/,
    'protocol-unsupported',
    'the BMC rejected the cipher suite: set cipher to one that is enabled in the BMC',
  ],
  [
    /(?:unauthorized|invalid) role|Privilege Level to \w+ failed:/,
    'credentials-refused',
    INSUFFICIENT_PRIVILEGE_MESSAGE,
  ],
  [
    /Get Auth Capabilities error|no response from RAKP/,
    'unreachable',
    'no reply: check the address and make sure IPMI over LAN is enabled in the BMC',
  ],
  [/Unable to send RAW command .*rsp=0x(?:c1|d4)/, 'not-supported', 'the command is not supported'],
  // This error means that the BMC responded but no session could be opened. An unreachable BMC matches the "no reply"
  // entry above first.
  [
    /Unable to establish IPMI v2/,
    'protocol-unsupported',
    'could not open a session: check that IPMI 2.0 is enabled in the BMC, and set cipher to a suite that the BMC supports',
  ],
]

/**
 * Reports whether a failed command might succeed with another cipher suite. This includes privilege errors, because a
 * BMC has a separate privilege limit for each suite.
 */
function mayNeedOtherCipher(result: DeviceOutcome<string>): boolean {
  return (
    !result.ok &&
    (result.error.code === 'protocol-unsupported' || result.error.sentence === INSUFFICIENT_PRIVILEGE_MESSAGE)
  )
}

/** Queries a BMC with ipmitool and detects its cipher suite. The password is passed in the environment. */
export class Ipmitool {
  readonly #settings: IpmiSettings
  readonly #loginBackoff = new LoginBackoff(() => performance.now())
  /** The cipher suite that worked most recently. */
  cipher: number

  constructor(settings: IpmiSettings) {
    this.#settings = settings
    this.cipher = settings.cipher ?? (DEFAULT_CIPHERS[0] as number)
  }

  /** Runs `ipmitool COMMAND` and returns its standard output. */
  async run(command: readonly string[], signal: AbortSignal): Promise<DeviceOutcome<string>> {
    const password = this.#settings.password.reveal()
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      return failed(
        'credentials-refused',
        `the password is longer than the ${MAX_PASSWORD_BYTES} bytes that IPMI allows`,
      )
    }
    const backoffReason = this.#loginBackoff.getBlockReason(password)
    if (backoffReason !== undefined) return failed('credentials-refused', backoffReason)
    let result = await this.#run(command, password, signal)
    if (this.#settings.cipher === undefined && mayNeedOtherCipher(result)) {
      const previousCipher = this.cipher
      this.cipher = DEFAULT_CIPHERS.find((other) => other !== previousCipher) as number
      const retryResult = await this.#run(command, password, signal)
      if (!retryResult.ok && retryResult.error.code === 'protocol-unsupported') this.cipher = previousCipher
      else result = retryResult
    }
    if (result.ok) this.#loginBackoff.recordSuccess()
    else if (result.error.code === 'credentials-refused') this.#loginBackoff.recordRejection(password)
    return result
  }

  async #run(command: readonly string[], password: string, signal: AbortSignal): Promise<DeviceOutcome<string>> {
    const { ipmitool, address, port, username, privilege, timeout } = this.#settings
    // Choose the retry interval so that all attempts fit in the timeout. ipmitool tries two kinds of initial request,
    // sends each twice, and waits longer after each attempt.
    const retrySeconds = Math.max(1, Math.floor(timeout / 7000))
    const options = {
      I: 'lanplus',
      H: await chooseProgramAddress(address),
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
    const action = command.join(' ')
    reportExchange(() => ({
      kind: 'program',
      program: 'ipmitool',
      action,
      outlet: '',
      outcome: run,
      secrets: [password],
    }))
    if (run.aborted) return failed('aborted', 'the operation was cancelled')
    if (run.timedOut) return failed('timeout', 'timed out waiting for a response')
    if (run.termination.kind === 'not-started') {
      return failed(
        'agent-failed',
        run.termination.code === 'ENOENT'
          ? `${ipmitool} is missing: install the package ipmitool`
          : run.termination.sentence,
      )
    }
    if (run.termination.kind === 'exited' && run.termination.exitCode === 0) return { ok: true, value: run.stdout }
    const knownError = KNOWN_ERRORS.find(([pattern]) => pattern.test(run.stderr))
    return knownError === undefined
      ? failed('agent-failed', `ipmitool failed: ${lastOutputLine(run, [password])}`)
      : failed(knownError[1], knownError[2])
  }
}
