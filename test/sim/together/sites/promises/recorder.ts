import { isHaManaged } from '../../../../../src/lab/world/cluster/guests.ts'
import type { ClusterNode, Guest } from '../../../../../src/lab/world/index.ts'
import type { Arrival, Audience } from '../../../problems/audience.ts'
import { MINUTE_MS, type Site } from '../../site.ts'
import { hasRingingApplication } from '../applications.ts'
import { isRing, withoutTimesAndLinks } from '../arrivals.ts'
import { isProvider } from '../build.ts'
import type { Absence, Chronicle } from '../chronicle.ts'
import { canSend } from '../message-rules.ts'
import { isQuietTime } from '../quiet-hours.ts'
import type { SiteSpec } from '../traits.ts'
import { isContradictionPending } from './agreement.ts'
import { type Faces, readFaces } from './faces.ts'
import type { GuestRecord, Note } from './record.ts'

/** The faces are read this long after an episode has begun, and after it has ended. */
const FACES_DELAY_MS = 5 * MINUTE_MS
const REREAD_MS = 65_000
const UPDATE_STEPS = /^ssh |\/status\/shutdown|\/migrate/

/** Collects the record of a night. Only in a story about one guest does it read the faces. */
export class GuestRecorder {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #audience: Audience
  readonly #pauses: { fromMs: number; toMs: number }[] = []
  readonly #faces: Faces[] = []
  readonly #hadApplication = new Set<Guest>()
  #endMs: number | undefined
  #inspectedAtMs = 0
  #episodeTimeCount = 0
  #pendingReadCount = 0
  #isRereadPending = false

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, audience: Audience) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#audience = audience
  }

  get isReading(): boolean {
    return this.#pendingReadCount > 0 || this.#isRereadPending
  }

  inspect(): void {
    const { cluster, time } = this.#site
    for (const guest of cluster.guests) if (guest.applications.length > 0) this.#hadApplication.add(guest)
    if (this.#endMs === undefined && !this.#doAssumptionsHold()) this.#endMs = time.nowMs
    if (!canSend(this.#site) || isQuietTime(this.#spec, time.nowMs)) {
      const last = this.#pauses.at(-1)
      if (last?.toMs === this.#inspectedAtMs) last.toMs = time.nowMs
      else this.#pauses.push({ fromMs: time.nowMs, toMs: time.nowMs })
    }
    this.#inspectedAtMs = time.nowMs

    if (this.#spec.subject === undefined) return
    const { episodeTimesMs } = this.#chronicle
    for (const atMs of new Set(episodeTimesMs.slice(this.#episodeTimeCount)))
      time.after(atMs + FACES_DELAY_MS - time.nowMs, () => this.readFaces())
    this.#episodeTimeCount = episodeTimesMs.length
  }

  /** Faces that contradict each other are read again each minute, until that has ended or has lasted too long. */
  readFaces(): void {
    const site = this.#site
    this.#pendingReadCount += 1
    site.standStill(async () => {
      const faces = this.#faces.at(-1)?.atMs === site.time.nowMs ? undefined : await readFaces(site)
      this.#pendingReadCount -= 1
      if (faces === undefined) return
      this.#faces.push(faces)
      site.note(`FACES ${JSON.stringify(faces)}`)
      if (this.#isRereadPending || !isContradictionPending(this.getRecord())) return
      this.#isRereadPending = true
      site.time.after(REREAD_MS, () => {
        this.#isRereadPending = false
        this.readFaces()
      })
    })
  }

  getRecord(): GuestRecord {
    const { cluster, time } = this.#site
    const endMs = this.#endMs ?? time.nowMs
    // A message that is withdrawn because its failure has ended counts as edited.
    const arrivals = this.#audience.arrivals.filter(
      ({ how, atMs, message }) => (how !== 'withdrawal' || message.status === 'resolved') && atMs <= endMs,
    )
    return {
      endMs,
      guests: cluster.guests
        .filter((each) => this.#isCovered(each))
        .map((each) => this.#chronicle.guests.historyOf(each)),
      pauses: this.#pauses,
      backupJobs: cluster.tasks
        .filter(({ type }) => type === 'vzdump')
        .map((task) => ({ fromMs: task.startMs, toMs: task.endMs ?? time.nowMs })),
      notes: arrivals.map(toNote),
      faces: this.#faces,
    }
  }

  #isCovered(guest: Guest): boolean {
    const shouldRun = guest.onboot || isHaManaged(this.#site.cluster, guest) || hasRingingApplication(this.#spec, guest)
    const isRinging = !this.#hadApplication.has(guest) || hasRingingApplication(this.#spec, guest)
    return shouldRun && isRinging && !isProvider(guest)
  }

  /** Whatever happens to the nodes, the power, the network or the services of a site is left to rules 1 to 11. */
  #doAssumptionsHold(): boolean {
    const { world, cluster, changes } = this.#site
    const chronicle = this.#chronicle
    const isCalm = world.mainsOn && chronicle.disturbanceCount === 0 && !chronicle.isResumeDue
    if (this.#spec.ring === 'critical' || !isCalm || changes.some((change) => UPDATE_STEPS.test(change))) return false
    const isInSight = ({ name, host, health }: ClusterNode) =>
      !host.isNetworkDown && health.stoppedServices.size === 0 && !chronicle.isHeld(name)
    if (!cluster.nodes.every(isInSight)) return false
    // The owner of a mini PC may reboot it, and no guest needs its NAS.
    if (this.#spec.subject !== undefined)
      return cluster.nodes.every((node) => isUpOrRebooted(chronicle.absenceOf(node)))
    const hasProviders = cluster.guests.every((guest) => !isProvider(guest) || !chronicle.absenceOf(guest))
    return hasProviders && world.hosts.every(({ state }) => state === 'up')
  }
}

const isUpOrRebooted = (absence: Absence | undefined) =>
  absence === undefined || (absence.by === 'owner' && !absence.isShutdown)

function toNote(arrival: Arrival): Note {
  const { channel, post, atMs, how, message, text } = arrival
  const loudness = isRing(arrival) ? 'ring' : how !== 'post' || message.isSilent ? 'silent' : 'sound'
  const details = withoutTimesAndLinks(text).split('\n').slice(1).join('\n')
  return {
    channel,
    post,
    atMs,
    isEdit: how !== 'post',
    loudness,
    isEnding: message.status === 'resolved',
    title: message.title,
    details,
  }
}
