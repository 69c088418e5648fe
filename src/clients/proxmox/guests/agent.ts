import { asBoolean, asRow, asText, maybeNumber, type Row } from '../../../core/lenient-parse.ts'
import { failure } from '../../../core/result.ts'
import { elapsedMs } from '../../../core/time.ts'
import type { Vm, VmOutcome } from '../../../ports/vms.ts'
import { sanitizeText } from '../api/errors.ts'
import type { ApiRequest } from '../api/request.ts'
import type { ClusterClient } from '../client/cluster-client.ts'

/** Limits the response size, because the agent runs inside the guest and is untrusted. */
const MAX_RESPONSE_BYTES = 64 * 1024
const SCRIPT_TIMEOUT_MS = 60_000
const SCRIPT_POLL_INTERVAL_MS = 500

/**
 * A client for the guest agent of one VM. See PVE/API2/Qemu/Agent.pm and PVE/QemuServer/Agent.pm in qemu-server 7.4-7
 * and 9.2.6.
 */
export class GuestAgent {
  readonly #cluster: ClusterClient
  readonly #vm: Vm
  readonly #signal: AbortSignal

  constructor(cluster: ClusterClient, vm: Vm, signal: AbortSignal) {
    this.#cluster = cluster
    this.#vm = vm
    this.#signal = signal
  }

  async call(method: 'GET' | 'POST', command: string, extraParams?: ApiRequest['params']): Promise<VmOutcome<Row>> {
    const { node, vmid } = this.#vm
    const request = {
      method,
      path: `/nodes/{node}/qemu/{vmid}/agent/${command}`,
      params: { node, vmid, ...extraParams },
    }
    const options = { section: 'agent', signal: this.#signal, maxBytes: MAX_RESPONSE_BYTES }
    // Send the call as a write to avoid retries on other endpoints. If the agent is unresponsive, each attempt blocks a
    // pvedaemon worker for 3 s.
    const outcome = await this.#cluster.request('write', node, (endpoint) => endpoint.call(request, options))
    if (outcome.ok) return { ok: true, value: asRow(outcome.value.data) ?? {} }
    // Proxmox returns status 500 for each of the agent errors below, so only the message distinguishes them.
    const { sentence } = outcome
    const error = /Agent error: (.*)/.exec(sentence)?.[1]
    if (error !== undefined) return failure('agent-error', `The guest agent returned an error: ${error}`)
    if (sentence.includes('No QEMU guest agent configured')) {
      return failure('agent-missing', `The VM has no guest agent: install one and run \`qm set ${vmid} --agent 1\`.`)
    }
    const noReply = sentence.includes('QEMU guest agent is not running')
    return noReply ? failure('agent-no-reply', 'The guest agent is not responding.') : outcome
  }

  /** Reads a file in the guest. The value is undefined if the file does not exist. */
  async read(file: string): Promise<VmOutcome<string | undefined>> {
    const outcome = await this.call('GET', 'file-read', { file })
    if (outcome.ok) return { ok: true, value: asText(outcome.value.content).trim() }
    const isAbsent = outcome.code === 'agent-error' && outcome.sentence.includes('No such file')
    return isAbsent ? { ok: true, value: undefined } : outcome
  }

  /**
   * Runs a shell script in the guest and returns its output. The API's `command` parameter is a string in Proxmox VE 7
   * and an array in later versions. Only a command without arguments is valid in both forms, so the script is passed to
   * `/bin/sh` on standard input.
   */
  async run(script: string): Promise<VmOutcome<string>> {
    const { clock } = this.#cluster
    const input = `export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C\n${script}\n`
    const started = await this.call('POST', 'exec', { command: '/bin/sh', 'input-data': input })
    if (!started.ok) return started
    const startedAt = clock.now()
    while (elapsedMs(startedAt, clock.now()) < SCRIPT_TIMEOUT_MS) {
      const status = await this.call('GET', 'exec-status', { pid: maybeNumber(started.value.pid) })
      if (!status.ok) return failure('timeout', `The result of the command is unknown. ${status.sentence}`)
      const { exited, exitcode, 'out-data': out, 'err-data': err } = status.value
      if (maybeNumber(exitcode) === 0) return { ok: true, value: asText(out) }
      if (asBoolean(exited))
        return failure('agent-error', `The command failed in the guest: ${sanitizeText(asText(err).slice(-300))}`)
      await clock.sleep(SCRIPT_POLL_INTERVAL_MS, this.#signal)
    }
    return failure('timeout', 'The command in the guest did not finish within a minute.')
  }
}
