import type { NodeStatus } from '../../../core/cluster/types.ts'
import { optional } from '../../../core/loose.ts'
import { elapsedMs } from '../../../core/time.ts'
import type { ApiResponse } from '../api/endpoint.ts'
import { readJournal } from '../reading/journal.ts'
import { readNode } from '../reading/node.ts'
import { type PollContext, type SectionOutcome, type SectionReader, unexpectedFormat } from './section.ts'

const NODE_STATUS_PATH = '/nodes/{node}/status'
/** The computed boot time may drift by this much, because uptime is in whole seconds and calls take time. */
const BOOT_TIME_TOLERANCE_S = 30
/** An unreadable boot ID is requested again after this time, in case the privilege has been granted since. */
const BOOT_ID_RETRY_MS = 600_000

/** The last known boot of a node, with its uptime at the time of a response. */
type LastKnownBoot = {
  readonly uptimeS: number
  readonly answer: ApiResponse
  readonly bootId?: string
  readonly asked: ApiResponse
}

/** Reads the status of a node. The boot ID is requested only if the uptime indicates a new boot. */
export class NodeSection implements SectionReader<'node'> {
  readonly section = 'node'
  #lastKnownBoot: LastKnownBoot | undefined

  async read(asking: PollContext): Promise<SectionOutcome<NodeStatus>> {
    const answer = await asking.ask({ method: 'GET', path: NODE_STATUS_PATH, params: { node: asking.node } })
    if (!answer.ok) return answer
    const status = readNode(answer.value.data)
    if (status === undefined) return unexpectedFormat(answer.value.at, NODE_STATUS_PATH)
    const bootId = await this.#bootId(asking, status.uptimeS, answer.value)
    const { clockS, clockOursS, at } = answer.value
    const clocks = clockS === undefined ? {} : { clockS, clockOursS }
    return { ok: true, at, value: { ...status, ...clocks, ...optional('bootId', bootId) } }
  }

  async #bootId(asking: PollContext, uptimeS: number, answer: ApiResponse): Promise<string | undefined> {
    const known = this.#lastKnownBoot
    if (known !== undefined && sameBoot(known, uptimeS, answer)) {
      const settled = known.bootId !== undefined || elapsedMs(known.asked.at, answer.at) < BOOT_ID_RETRY_MS
      if (settled) {
        this.#lastKnownBoot = { ...known, uptimeS, answer }
        return known.bootId
      }
    }
    // One journal entry is enough to obtain a cursor, which contains the boot ID. pvedaemon would treat a limit of 0 as
    // unlimited and send the whole journal.
    const params = { node: asking.node, lastentries: 1 }
    const journal = await asking.ask({ method: 'GET', path: '/nodes/{node}/journal', params })
    const part = journal.ok ? readJournal(JSON.stringify({ data: journal.value.data }), 0) : undefined
    this.#lastKnownBoot = { uptimeS, answer, asked: answer, ...optional('bootId', part?.bootId) }
    return part?.bootId
  }
}

function sameBoot(known: LastKnownBoot, uptimeS: number, answer: ApiResponse): boolean {
  const passedS = elapsedMs(known.answer.at, answer.at) / 1000
  return Math.abs(uptimeS - known.uptimeS - passedS) <= BOOT_TIME_TOLERANCE_S && uptimeS >= known.uptimeS
}
