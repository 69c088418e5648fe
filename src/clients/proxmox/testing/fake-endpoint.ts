import type { Clock } from '../../../ports/clock.ts'
import type { ApiResponse, CallFailure, CallOptions, CallOutcome, Endpoint } from '../api/endpoint.ts'
import { classifyErrorResponse } from '../api/refusals.ts'
import { type ApiRequest, encodeRequest } from '../api/request.ts'
import type { ReceivedRequest, Script } from './pve-server.ts'

export type FakeEndpoint = Endpoint & { script: Script; readonly asked: ReceivedRequest[]; closed: boolean }

/**
 * Creates a fake endpoint that uses virtual time and no sockets. A call returns immediately, or times out if the
 * scripted response never arrives.
 */
export function fakeEndpoint(name: string, clock: Clock, script: Script, timeoutMs = 10_000): FakeEndpoint {
  const closing = new AbortController()
  const fake = {
    name,
    script,
    asked: [] as ReceivedRequest[],
    closed: false,
    setNodeName: () => {},
    stats: () => [],
    close: () => {
      fake.closed = true
      closing.abort()
    },
    call: async (request: ApiRequest, _options: CallOptions): Promise<CallOutcome<ApiResponse>> => {
      const [path = '', query = ''] = encodeRequest(request).target.replace('/api2/json', '').split('?')
      const params = Object.fromEntries(new URLSearchParams(query))
      const asked: ReceivedRequest = { method: request.method, path, params, headers: {}, connection: 0 }
      fake.asked.push(asked)
      const answer = fake.script(asked) ?? { status: 501, reason: 'Unknown method' }
      if (answer.after !== undefined) {
        await clock.sleep(timeoutMs, closing.signal)
        return callFailure(clock, closing.signal.aborted ? 'aborted' : 'timeout', 'sent no complete reply')
      }
      if (answer.hangUp === true) return callFailure(clock, 'unreachable', 'cannot be reached (ECONNREFUSED)')
      const text = answer.body ?? JSON.stringify({ data: answer.data })
      const { status = 200, reason = '' } = answer
      if (status !== 200) {
        const raw = { ok: true, status, reason, contentType: '', text, wireBytes: 0, droppedBytes: 0 } as const
        const { code, sentence } = classifyErrorResponse(raw, request.method, (each) => each)
        return callFailure(clock, code, sentence)
      }
      const now = clock.now()
      const { data } = JSON.parse(text)
      return { ok: true, value: { data, at: now, clockS: now.wallMs / 1000, clockOursS: now.wallMs / 1000 } }
    },
  }
  return fake as unknown as FakeEndpoint
}

function callFailure(clock: Clock, code: CallFailure['code'], sentence: string): CallFailure {
  return { ok: false, code, sentence, at: clock.now(), mayHaveArrived: false }
}
