import type { MessageAlert } from '../../../../src/core/alerts/message.ts'
import { findOwnFailure } from '../../../../src/lab/world/cluster/applications.ts'
import { selectRecoveryNode } from '../../../../src/lab/world/cluster/ha-recovery.ts'
import { findAddressOwner } from '../../../../src/lab/world/cluster/serving.ts'
import type { ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Chronicle } from './chronicle.ts'
import type { Report } from './findings.ts'
import { isStartedBy } from './guest-rules.ts'

/** A message may be this much behind the world, and a guest may take this long to start after its node. */
export const LAG_MS = 3 * MINUTE_MS

/** What a message can say about guests and nodes. The first group has their names. */
const STATEMENTS = {
  down: /^(?:.*, but )?(.+?) (?:is|are) (?:(?:still |shut )?down|dead)\b(?! or in maintenance)/,
  running: /^(.+?) (?:is|are) (?:back\b|up\b|running again)/,
  moved: /^HA moved (.+)/,
  movable: /^(.+?) (?:is|are) down until HA moves/,
  immovable: /^(.+?) (?:is|are) down, and HA (?:cannot|will not) move/,
  'given up': /^(.+?) (?:is|are) down: HA has given up/,
  'left off': /^(.+?) (?:(?:is|are) down and )?will stay down/,
  startable: /^(.+?) (?:is|are) down until the watchdog can start/,
  'brought back': /^The watchdog has brought back (.+)/,
} as const
type Statement = keyof typeof STATEMENTS

/** An all-clear says this about now, however long it has waited. The first group has the names of the guests. */
const ANSWERING = [
  // `compare` also judges 0.9.0 and earlier, whose applications "answer".
  /^(?:.* in )?(\w+ \(\d+\)) (?:is responding|answers) again/,
  /^The applications? in (.+) (?:is|are) no longer reported as down/,
]

/** What the text of a message implies about the node in its title. The power button would shut a working node down. */
const IMPLICATIONS = {
  'stopped on purpose': /shut down (?:on purpose|cleanly)/,
  down: /press its power button/i,
} as const

/** Rule 7: what a message says about a guest, a node or the time of an ending was so in the world. */
export class StatementRules {
  readonly #site: Site
  readonly #chronicle: Chronicle
  readonly #report: Report
  /** The last time at which each statement was true, keyed by `STATEMENT NAME`. */
  readonly #trueAtMs = new Map<string, number>()
  readonly #nodesOf = new Map<Guest, Set<string>>()
  /** The latest fault of each guest and node, with the node on which it began. */
  readonly #outages = new Map<string, { readonly fromMs: number; readonly node: string; untilMs: number }>()
  /** The sentence that said of each stopped guest that it will stay down. */
  readonly #leftOff = new Map<string, string>()
  #etcdUpAtMs = 0

  constructor(site: Site, chronicle: Chronicle, report: Report) {
    this.#site = site
    this.#chronicle = chronicle
    this.#report = report
  }

  inspect(): void {
    if (!this.#site.etcd.isDown) this.#etcdUpAtMs = this.#site.time.nowMs
    const { cluster, time } = this.#site
    for (const subject of [...cluster.nodes, ...cluster.guests]) {
      const { name } = subject
      const absence = this.#chronicle.absenceOf(subject)
      const isDown = absence !== undefined
      if (!isDown) this.#leftOff.delete(name)
      const isUnreachable = this.#isUnreachable(subject)
      const answering =
        'vmid' in subject && !isDown && subject.applications?.some((each) => !findOwnFailure(subject, each))
      const truths = {
        down: isDown || isUnreachable,
        running: !isDown,
        answering,
        'answering or excused': answering || ('vmid' in subject && this.#isExcused(subject)),
        'stopped on purpose': absence?.by === 'owner' || absence?.by === 'watchdog',
        ...('vmid' in subject && this.#describeGuest(subject, isDown, isUnreachable)),
      }
      for (const [statement, isTrue] of Object.entries(truths))
        if (isTrue) this.#trueAtMs.set(`${statement} ${name}`, time.nowMs)
      if (absence?.by !== 'fault') continue
      const earlier = this.#outages.get(name)
      const node = earlier?.fromMs === absence.atMs ? earlier.node : 'vmid' in subject ? subject.node : name
      this.#outages.set(name, { fromMs: absence.atMs, node, untilMs: time.nowMs })
    }
  }

  change(change: string): void {
    for (const guest of this.#site.cluster.guests) {
      const sentence = this.#leftOff.get(guest.name)
      if (sentence !== undefined && isStartedBy(change, guest))
        this.#report('untrue', guest.name, `"${sentence}", but the watchdog then started ${guest.name}`)
    }
  }

  check(alert: MessageAlert): void {
    const { time, epochMs, cluster } = this.#site
    const nameOf = (id: string) => cluster.guests.find(({ vmid }) => `${vmid}` === id)?.name ?? id
    const { summary, description, problem, endsMs, startsMs } = alert
    // These repeat an old title on purpose.
    if (/There is a newer message|waiting to confirm/.test(description)) return
    // A message that was held up is judged as of the time that it gives.
    const asOfMs = (endsMs ?? (problem === undefined ? startsMs : time.nowMs + epochMs)) - epochMs
    const title = alert.status === 'resolved' && problem === undefined ? [] : [summary]
    const [present = ''] = [...title, ...(problem?.lines ?? [description])].join('\n').split('Meanwhile:')
    const titleNode = alert.status === 'firing' ? /^pve\d(?! is back| rebooted| was re)/.exec(summary)?.[0] : undefined
    for (const sentence of present.split(/\n(?:• )?|(?<=\.) /)) {
      for (const [statement, pattern] of Object.entries(STATEMENTS)) {
        const names = pattern.exec(sentence)?.[1] ?? ''
        if (!/^(?:(?:\w+ \(\d+\)|pve\d|\d+ more)(?:, | and |\.?$))+$/.test(names)) continue
        for (const name of names.match(/\d+(?=\))|pve\d/g)?.map(nameOf) ?? [])
          this.#checkStatement(statement, name, sentence, asOfMs)
      }
      for (const pattern of alert.status === 'resolved' ? ANSWERING : [])
        for (const id of pattern.exec(sentence)?.[1]?.match(/\d+(?=\))/g) ?? [])
          this.#checkStatement(
            /no longer reported/.test(sentence) ? 'answering or excused' : 'answering',
            nameOf(id),
            sentence,
            time.nowMs,
          )
      for (const [statement, pattern] of Object.entries(IMPLICATIONS))
        if (titleNode !== undefined && pattern.test(sentence))
          this.#checkStatement(statement, /pve\d/.exec(sentence)?.[0] ?? titleNode, sentence, asOfMs)
    }
    if (present.includes('Everything that was running before is running again')) this.#checkAllClear(asOfMs)
    if (present.includes('The watchdog did not power-cycle it')) this.#checkNotCycled(alert, asOfMs)
    if (present.includes('A power cycle is about to begin') && this.#etcdUpAtMs < asOfMs - LAG_MS)
      this.#report('untrue', 'site', '"A power cycle is about to begin", but no instance could lead without etcd')
    if (alert.status === 'resolved' && endsMs !== undefined) this.#checkEndTime(alert, asOfMs)
  }

  #checkStatement(statement: string, name: string, sentence: string, asOfMs: number): void {
    // The owner can end a forced dry-run at any time.
    if (statement === 'left off' && !this.#chronicle.isResumeDue) this.#leftOff.set(name, sentence)
    if ((this.#trueAtMs.get(`${statement} ${name}`) ?? Number.NEGATIVE_INFINITY) < asOfMs - LAG_MS)
      this.#report('untrue', name, `"${sentence}", but ${name} was not ${statement}`)
  }

  /** An application that its owner has stopped watching, or that may be off, is no longer reported although it is dead. */
  #isExcused(guest: Guest): boolean {
    const { choices } = this.#chronicle
    return guest.applications?.length > 0 && !guest.applications.some(({ port }) => choices.isReported(guest, port))
  }

  /** From outside, a node that has lost its network is down. So are its guests, unless another node or one of them is heard. */
  #isUnreachable(subject: ClusterNode | Guest): boolean {
    const { cluster, network } = this.#site
    if (!('vmid' in subject)) return subject.host.isNetworkDown || network.lostAddresses.has(subject.address)
    const node = cluster.nodes.find(({ name }) => name === subject.node)
    return node !== undefined && this.#chronicle.isCutOff(node) && !this.#chronicle.witnesses.showsLife(node)
  }

  /** A node whose hang was ended by a command to its outlet has been power-cycled, whichever instance sent it. */
  #checkNotCycled({ summary, startsMs }: MessageAlert, asOfMs: number): void {
    const name = /^(pve\d) is back/.exec(summary)?.[1] ?? ''
    const { fromMs = asOfMs, untilMs = asOfMs } = this.#outages.get(name) ?? {}
    // The message is not about a hang that was over before its problem began.
    if (untilMs < startsMs - this.#site.epochMs - LAG_MS) return
    const wasCycled = this.#site.world.cuts.some(
      ({ host, by, previousHostState, atMs }) =>
        host === name && by === 'command' && previousHostState === 'hung' && atMs >= fromMs && atMs < asOfMs,
    )
    if (wasCycled) this.#report('untrue', name, `"The watchdog did not power-cycle it", but it cut ${name}`)
  }

  /** The summary of a power failure must not overlook a node that has failed during it, or a guest in its boot. */
  #checkAllClear(asOfMs: number): void {
    for (const guest of this.#site.cluster.guests) {
      const { name, sinceMs } = guest
      if (this.#chronicle.isStuck(guest) && this.#chronicle.absenceOf(guest)?.isOnBattery && sinceMs < asOfMs)
        this.#report('untrue', name, `everything is said to be running again, but ${name} was stuck in its boot`)
    }
    for (const { name } of this.#site.cluster.nodes) {
      const { fromMs = 0, untilMs = 0 } = this.#outages.get(name) ?? {}
      if (fromMs > this.#chronicle.mainsChangedAtMs && fromMs < asOfMs - LAG_MS && untilMs >= asOfMs)
        this.#report('untrue', name, `everything is said to be running again, but ${name} was down`)
    }
  }

  /** A problem has not ended before its nodes, their guests and the guests that it lists ran again. */
  #checkEndTime({ summary, description }: MessageAlert, endMs: number): void {
    const [, stillOpen = ''] = /Still open:(.*?)(?:Meanwhile:|$)/s.exec(description) ?? []
    for (const [name, { fromMs, node, untilMs }] of this.#outages) {
      const isOver = untilMs < this.#site.time.nowMs && !stillOpen.includes(name)
      const isPart =
        summary.startsWith(`${node} is back`) || new RegExp(`${name} \\(\\d+\\) was (down|frozen)`).test(description)
      if (isOver && isPart && fromMs < endMs - MINUTE_MS && untilMs > endMs + MINUTE_MS / 2)
        this.#report(
          'untrue',
          name,
          `"${summary}" gives an end time ${Math.round((untilMs - endMs) / 1000)} s before ${name} ran again`,
        )
    }
  }

  #describeGuest(guest: Guest, isStopped: boolean, isUnreachable: boolean): Partial<Record<Statement, boolean>> {
    const { cluster } = this.#site
    const isDown = isStopped || isUnreachable
    const nodes = (this.#nodesOf.get(guest) ?? new Set()).add(guest.node)
    this.#nodesOf.set(guest, nodes)
    const service = cluster.ha.services.find((each) => each.guest === guest.id)
    const storage = cluster.storages.find(({ name }) => name === guest.storage)
    const server = findAddressOwner(cluster, storage?.serverHost ?? '').node
    const hasDisks = storage?.shared === true && (server?.host.state ?? 'up') === 'up'
    const isArmed = cluster.ha.mode === undefined && !['freeze', 'error', undefined].includes(service?.state)
    const others = { ...cluster, nodes: cluster.nodes.filter(({ name }) => name !== guest.node) }
    const isMovable = hasDisks && isArmed && selectRecoveryNode(others, guest) !== undefined
    return {
      moved: !isStopped && nodes.size > 1,
      movable: isDown && isMovable,
      // Whether Ceph survives the loss is left to the tests of `what-if`.
      immovable: isDown && (!isMovable || storage?.type === 'rbd'),
      startable: isDown && service === undefined && !this.#chronicle.stoppedGuests.get(guest)?.isThroughProxmox,
      'brought back': !isStopped,
      'given up': service?.state === 'error',
      'left off': isDown && !guest.onboot && service === undefined,
    }
  }
}
