import type { ClusterViews, HaStatus, NodeView } from '../../../src/core/cluster/types.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import type { ApiOutcome, ClusterWatch, JournalExcerpt, JournalQuery } from '../../../src/ports/cluster.ts'

type Line = { readonly atMs: number; readonly text: string }
type Boot = { readonly id: string; readonly startMs: number; lines: Line[] }

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']
const twoDigits = (value: number) => String(value).padStart(2, '0')

/** A fake node with a journal that spans several boots and loses unsynced lines in a crash. */
export class FakeNode {
  readonly name: string
  readonly #clock: Clock
  readonly boots: Boot[] = []
  #bootCount = 0
  /** The offset of the node's clock from the true time. */
  clockOffsetMs = 0
  /** Whether the node's status includes its boot ID. */
  reportsBootId = true
  /** Whether the journal has a separator line between boots. */
  emitsRebootMarkers = true
  kernel = '6.14.8-2-pve'
  haActive = false
  apiFailure: Extract<ApiOutcome<never>, { ok: false }> | undefined
  readonly journalQueries: JournalQuery[] = []

  constructor(name: string, clock: Clock) {
    this.name = name
    this.#clock = clock
    this.boot()
  }

  get #nowMs(): number {
    return this.#clock.now().wallMs
  }

  get currentBoot(): Boot {
    return this.boots.at(-1) as Boot
  }

  boot(kernelMessages: readonly string[] = []): void {
    this.#bootCount += 1
    const id = this.#bootCount.toString(16).padStart(32, '0')
    this.boots.push({ id, startMs: this.#nowMs, lines: [] })
    this.writeJournal('kernel', `Linux version ${this.kernel} (build@proxmox) #1 SMP PREEMPT_DYNAMIC`)
    for (const text of kernelMessages) this.writeJournal('kernel', text)
  }

  writeJournal(identifier: string, text: string): void {
    const at = new Date(this.#nowMs + this.clockOffsetMs)
    const day = `${MONTHS[at.getUTCMonth()]} ${String(at.getUTCDate()).padStart(2, ' ')}`
    const time = `${twoDigits(at.getUTCHours())}:${twoDigits(at.getUTCMinutes())}:${twoDigits(at.getUTCSeconds())}`
    this.currentBoot.lines.push({ atMs: at.getTime(), text: `${day} ${time} ${this.name} ${identifier}: ${text}` })
  }

  /** Simulates a power cut, in which the last half minute of the journal never reaches the disk. */
  cutPower(unsyncedMs = 30_000): void {
    const syncedUntilMs = this.#nowMs + this.clockOffsetMs - unsyncedMs
    this.currentBoot.lines = this.currentBoot.lines.filter(({ atMs }) => atMs <= syncedUntilMs)
  }

  journal(query: JournalQuery): ApiOutcome<JournalExcerpt> {
    this.journalQueries.push(query)
    if (this.apiFailure !== undefined) return this.apiFailure
    const allLines = this.boots.flatMap((boot) => boot.lines.map((line, index) => ({ ...line, boot, index })))
    const { sinceS, untilS, startCursor, lastEntries, maxBytes = Number.POSITIVE_INFINITY } = query
    const from = startCursor === undefined ? 0 : allLines.findIndex((line) => formatCursor(line) === startCursor) + 1
    const linesInRange = allLines
      .slice(from)
      .filter(
        ({ atMs }) => (sinceS === undefined || atMs >= sinceS * 1000) && (untilS === undefined || atMs < untilS * 1000),
      )
    let selectedLines = lastEntries === undefined ? linesInRange : linesInRange.slice(-lastEntries)
    let bytes = selectedLines.reduce((sum, { text }) => sum + text.length, 0)
    while (bytes > maxBytes) {
      bytes -= selectedLines[0]?.text.length ?? 0
      selectedLines = selectedLines.slice(1)
    }
    const lines = selectedLines.flatMap(({ text, boot }, index) => {
      const isNewBoot = index > 0 && selectedLines[index - 1]?.boot !== boot
      return isNewBoot && this.emitsRebootMarkers ? ['-- Reboot --', text] : [text]
    })
    const lastLine = selectedLines.at(-1)
    return {
      ok: true,
      value: {
        lines,
        truncated: selectedLines.length < linesInRange.length,
        ...(lastLine === undefined ? {} : { endCursor: formatCursor(lastLine), bootId: lastLine.boot.id }),
      },
    }
  }

  view(clusterNodes: readonly FakeNode[]): NodeView {
    const at = this.#clock.now()
    const { currentBoot, reportsBootId, kernel } = this
    const lrms = clusterNodes.map(({ name, haActive }): HaStatus['lrms'][number] => ({
      node: name,
      timestampS: 0,
      state: haActive ? 'active' : 'idle',
      dead: false,
      watchdog: haActive ? 'active' : 'standby',
      words: '',
    }))
    return {
      node: this.name,
      endpoint: `${this.name}:8006`,
      ha: { at, value: { quorate: true, armed: 'armed', lrms, services: [], nodeStates: {} } },
      status: {
        at,
        value: {
          quorate: true,
          members: clusterNodes.map(({ name }, index) => ({
            name,
            nodeId: index + 1,
            online: true,
            local: name === this.name,
          })),
        },
      },
      own: {
        at,
        value: {
          uptimeS: Math.floor((at.wallMs - currentBoot.startMs) / 1000),
          ...(reportsBootId ? { bootId: currentBoot.id } : {}),
          kernel: `Linux ${kernel} #1 SMP PREEMPT_DYNAMIC`,
          clockS: (at.wallMs + this.clockOffsetMs) / 1000,
          clockOursS: at.wallMs / 1000,
          pveVersion: 'pve-manager/9.2.11',
          loads: [],
          cpuRatio: 0,
          cpus: 1,
          memoryBytes: 0,
          memoryMaxBytes: 0,
          rootUsedBytes: 0,
          rootTotalBytes: 0,
        },
      },
      errors: {},
    }
  }
}

function formatCursor({ boot, index }: { readonly boot: Boot; readonly index: number }): string {
  return `s=0;i=${index.toString(16)};b=${boot.id};m=${index.toString(16)}`
}

const NOT_SUPPORTED = { ok: false, code: 'not-supported', sentence: 'Not in this fake.' } as const

/** A cluster of fake nodes. As in the real poller, the last reported status of an unreachable node is retained. */
export class FakeClusterWatch implements ClusterWatch {
  readonly cluster: string
  readonly nodes: readonly FakeNode[]
  readonly unreachableNodes = new Set<string>()
  readonly #listeners = new Set<() => void>()
  #views: ClusterViews

  constructor(cluster: string, nodes: readonly FakeNode[]) {
    this.cluster = cluster
    this.nodes = nodes
    this.#views = { cluster, views: {}, unreached: {} }
  }

  get listeners(): number {
    return this.#listeners.size
  }

  /** Simulates one poll. */
  poll(): void {
    const reachableNodes = this.nodes.filter(({ name }) => !this.unreachableNodes.has(name))
    const freshViews = Object.fromEntries(reachableNodes.map((node) => [node.name, node.view(this.nodes)]))
    this.#views = { ...this.#views, views: { ...this.#views.views, ...freshViews } }
    for (const listener of this.#listeners) listener()
  }

  views(): ClusterViews {
    return this.#views
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  async journal(node: string, query: JournalQuery): Promise<ApiOutcome<JournalExcerpt>> {
    const found = this.nodes.find(({ name }) => name === node)
    if (found === undefined || this.unreachableNodes.has(node)) {
      return { ok: false, code: 'unreachable', sentence: `${node} does not answer.` }
    }
    return found.journal(query)
  }

  stats = () => []
  endpoints = () => []
  refresh = async () => undefined
  history = async () => NOT_SUPPORTED
  permissions = async () => NOT_SUPPORTED
  wakeAddress = async () => NOT_SUPPORTED
  migrationConstraints = async () => NOT_SUPPORTED
  inspectGuest = async () => NOT_SUPPORTED
  close = async () => undefined
}
