import type { NodeStatusReading } from '../../../core/cluster/types.ts'
import { optional } from '../../../core/lenient-parse.ts'
import { elapsedMs } from '../../../core/time.ts'
import type { ApiResponse } from '../api/endpoint.ts'
import { readJournal } from '../reading/journal.ts'
import { readNodeStatus } from '../reading/node.ts'
import { type PollContext, type SectionOutcome, type SectionReader, unexpectedFormatFailure } from './section.ts'

const NODE_STATUS_PATH = '/nodes/{node}/status'
/**
 * The maximum change in a node's computed boot time between polls. A larger change is treated as a reboot. Small
 * changes are normal, because the uptime is in whole seconds and API calls take time.
 */
const BOOT_TIME_TOLERANCE_S = 30
/**
 * The delay before retrying a failed boot ID lookup. A retry may succeed if a missing privilege has since been granted.
 */
const BOOT_ID_RETRY_MS = 600_000

/** The cached information about a node's last boot. `uptimeS` is the uptime that was reported in `lastResponse`. */
type LastKnownBoot = {
  readonly uptimeS: number
  readonly lastResponse: ApiResponse
  readonly bootId?: string
  readonly lastBootIdLookupResponse: ApiResponse
}

/** Reads the status of a node. The boot ID is requested only if the uptime indicates a new boot. */
export class NodeSection implements SectionReader<'node'> {
  readonly section = 'node'
  #lastKnownBoot: LastKnownBoot | undefined

  async read(context: PollContext): Promise<SectionOutcome<NodeStatusReading>> {
    const response = await context.request({ method: 'GET', path: NODE_STATUS_PATH, params: { node: context.node } })
    if (!response.ok) return response
    const status = readNodeStatus(response.value.data)
    if (status === undefined) return unexpectedFormatFailure(response.value.at, NODE_STATUS_PATH)
    const bootId = await this.#resolveBootId(context, status.uptimeS, response.value)
    const { clockS, clockOursS, at } = response.value
    const clocks = clockS === undefined ? {} : { clockS, clockOursS }
    return { ok: true, at, value: { ...status, ...clocks, ...optional('bootId', bootId) } }
  }

  async #resolveBootId(context: PollContext, uptimeS: number, response: ApiResponse): Promise<string | undefined> {
    const lastBoot = this.#lastKnownBoot
    if (lastBoot !== undefined && isSameBoot(lastBoot, uptimeS, response)) {
      const isCacheValid =
        lastBoot.bootId !== undefined || elapsedMs(lastBoot.lastBootIdLookupResponse.at, response.at) < BOOT_ID_RETRY_MS
      if (isCacheValid) {
        this.#lastKnownBoot = { ...lastBoot, uptimeS, lastResponse: response }
        return lastBoot.bootId
      }
    }
    // One journal entry is enough to obtain a cursor, which contains the boot ID. pvedaemon would treat a limit of 0 as
    // unlimited and send the whole journal.
    const params = { node: context.node, lastentries: 1 }
    const journal = await context.request({ method: 'GET', path: '/nodes/{node}/journal', params })
    const excerpt = journal.ok ? readJournal(JSON.stringify({ data: journal.value.data }), 0) : undefined
    this.#lastKnownBoot = {
      uptimeS,
      lastResponse: response,
      lastBootIdLookupResponse: response,
      ...optional('bootId', excerpt?.bootId),
    }
    return excerpt?.bootId
  }
}

function isSameBoot(lastBoot: LastKnownBoot, uptimeS: number, response: ApiResponse): boolean {
  const elapsedS = elapsedMs(lastBoot.lastResponse.at, response.at) / 1000
  return Math.abs(uptimeS - lastBoot.uptimeS - elapsedS) <= BOOT_TIME_TOLERANCE_S && uptimeS >= lastBoot.uptimeS
}
