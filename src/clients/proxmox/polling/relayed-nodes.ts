import type { RelayedReadings } from '../../../core/cluster/types.ts'
import { addMs, type Instant, isReached } from '../../../core/time.ts'
import type { Clock } from '../../../ports/clock.ts'
import { Semaphore } from '../api/semaphore.ts'
import type { EndpointPoller } from './endpoint-poller.ts'
import { GuestsSection } from './guests-section.ts'
import { sectionIntervalMs } from './schedule.ts'
import type { SectionReader } from './section.ts'
import { storageSection } from './sections.ts'

/**
 * pveproxy waits 30 s for the other node, even if its client has left (`proxy_request` in PVE/APIServer/AnyEvent.pm). A
 * longer timeout keeps our requests from piling up there.
 */
const TIMEOUT_FACTOR = 4
/** The limit for one node allows its two reads, a health check, and two queries or actions. */
const MAX_CONCURRENT_CALLS = 5

type RelayedTask = { readonly reader: SectionReader<keyof RelayedReadings>; dueAt: Instant; isReading?: boolean }
type RelayedNode = { readonly tasks: readonly RelayedTask[]; readonly semaphore: Semaphore; readings: RelayedReadings }

type RelayedNodesDeps = {
  readonly clock: Pick<Clock, 'now'>
  readonly random: () => number
  readonly pollMs: number
  readonly onChange: () => void
}

/**
 * Reads the storages and the guests' configurations of nodes without a working endpoint through the other nodes. No
 * poll waits for these requests. Their failures are not recorded, because either node may have caused them.
 */
export class RelayedNodes {
  readonly #deps: RelayedNodesDeps
  readonly #nodes = new Map<string, RelayedNode>()

  constructor(deps: RelayedNodesDeps) {
    this.#deps = deps
  }

  get readings(): Readonly<Record<string, RelayedReadings>> {
    return Object.fromEntries([...this.#nodes].map(([name, { readings }]) => [name, readings]))
  }

  findSemaphore(name: string): Semaphore | undefined {
    return this.#nodes.get(name)?.semaphore
  }

  /**
   * Begins the reads that are due for those of `names` that `relay` lists as online. Call it when `relay` has just been
   * polled, so that the requests find its connection open.
   */
  follow(relay: EndpointPoller, names: readonly string[]): void {
    const members = relay.readings.status?.value.members ?? []
    for (const name of this.#nodes.keys()) if (!names.includes(name)) this.#nodes.delete(name)
    for (const name of names) {
      const node = this.#nodes.get(name) ?? this.#addNode(name)
      if (!members.some((member) => member.name === name && member.online)) {
        // The node may return from a reboot, with nothing mounted.
        node.readings = { guests: node.readings.guests }
        continue
      }
      for (const task of node.tasks)
        if (!task.isReading && isReached(task.dueAt, this.#deps.clock.now())) void this.#read(relay, name, node, task)
    }
  }

  #addNode(name: string): RelayedNode {
    const { clock, random } = this.#deps
    const tasks = [storageSection, new GuestsSection(random)].map((reader) => ({ reader, dueAt: clock.now() }))
    const node = { tasks, semaphore: new Semaphore(MAX_CONCURRENT_CALLS), readings: {} }
    this.#nodes.set(name, node)
    return node
  }

  async #read(relay: EndpointPoller, name: string, node: RelayedNode, task: RelayedTask): Promise<void> {
    const { clock, pollMs, onChange } = this.#deps
    const { section } = task.reader
    task.isReading = true
    const outcome = await task.reader.read({
      node: name,
      request: (request) => relay.endpoint.call(request, { section: 'relayed', timeoutFactor: TIMEOUT_FACTOR }),
      now: () => clock.now(),
      resources: relay.readings.resources?.value,
    })
    task.isReading = false
    task.dueAt = addMs(clock.now(), sectionIntervalMs(section, pollMs, outcome.ok ? undefined : outcome.code))
    if (!('value' in outcome)) return
    node.readings = { ...node.readings, [section]: { at: outcome.at, value: outcome.value } }
    onChange()
  }
}
