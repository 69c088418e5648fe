import type { GuestAction, GuestDetails, GuestList, TimelineRow } from '../../api/page.ts'
import { formatUsage, getUsedMemoryBytes } from '../../api/text/format.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { Task } from '../../core/cluster/types.ts'
import { formatCount, formatDurationText, formatGuestName, stripFinalPeriod } from '../../core/format.ts'
import { predictComeback } from '../../core/guests/comeback.ts'
import { createGuestEventFilter } from '../../core/guests/events.ts'
import { ORDERED_BOOT_MS } from '../../core/guests/recover.ts'
import { findPauseWarning } from '../../core/guests/remedies.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import type { Daemon, StoredEvent } from '../../ports/daemon.ts'
import { checkCurrentClusters, currentClusters, findClusterByName, getCheckContext } from '../views/cluster-models.ts'
import { buildGuestRows } from '../views/guest-rows.ts'
import { mapDefined, toIsoTimestamp } from '../views/timestamps.ts'
import { createApplicationRowBuilder } from './application-rows.ts'
import { describeMuting } from './guest-muting.ts'
import type { PreviewDetails } from './preview-order.ts'

/** How many recent events are searched for those of a guest. The store has no index by guest. */
export const MAX_SEARCHED_EVENTS = 2_000
const MAX_SHOWN_EVENTS = 30

export async function buildGuestList(daemon: Daemon): Promise<GuestList> {
  const models = (await checkCurrentClusters(daemon)).map(({ model }) => model)
  return {
    guests: models.flatMap((model) => buildGuestRows(daemon, model, model.guests)),
    outdated: models.filter(({ trusted }) => !trusted).map(({ cluster }) => cluster),
  }
}

/** Returns the guests that an ID can mean. Its cluster and type are optional: `100`, `main/100` or `main/qemu/100`. */
export function findGuests(daemon: Daemon, id: string) {
  const [, cluster, type, vmid] = /^(?:(.+?)\/)??(?:(qemu|lxc)\/)?(\d+)$/.exec(id) ?? []
  const clusters = cluster === undefined ? currentClusters(daemon) : [findClusterByName(daemon, cluster) ?? []].flat()
  return clusters.flatMap(({ model }) =>
    model.guests
      .filter((guest) => guest.vmid === Number(vmid) && guest.type === (type ?? guest.type))
      .map((guest) => ({ model, guest })),
  )
}

export async function loadGuestDetails(daemon: Daemon, id: string): Promise<GuestDetails | undefined> {
  const [found, ...others] = findGuests(daemon, id)
  const [row] = found ? buildGuestRows(daemon, found.model, [found.guest]) : []
  if (found === undefined || row === undefined || others.length > 0) return undefined
  const events = listGuestEvents(daemon, id, await daemon.events({ limit: MAX_SEARCHED_EVENTS }))
  return {
    ...row,
    muting: describeMuting(daemon, found),
    applications: createApplicationRowBuilder(daemon, found.model)(found.guest),
    comeback: predictComeback(daemon.state(), getCheckContext(found.model), found.guest),
    facts: listGuestFacts(found.guest, found.model),
    events: events.sort((a, b) => Date.parse(b.at) - Date.parse(a.at)).slice(0, MAX_SHOWN_EVENTS),
  }
}

/** Returns those of `events` that are about a guest, and its Proxmox tasks. */
export function listGuestEvents(daemon: Daemon, id: string, events: readonly StoredEvent[]): TimelineRow[] {
  return findGuests(daemon, id).flatMap(({ model, guest }) => {
    const isAboutGuest = createGuestEventFilter(model.cluster, guest, currentClusters(daemon).length === 1)
    return [
      ...events.filter(isAboutGuest).map(toTimelineRow),
      ...model.tasks.filter((task) => task.id === String(guest.vmid)).map(describeTask),
    ]
  })
}

export function toTimelineRow({ at, severity, sentence, facts }: StoredEvent): TimelineRow {
  const tone = severity === 'warning' || severity === 'critical' ? severity : 'unknown'
  return { at: toIsoTimestamp(at.wallMs), tone, sentence, basis: facts?.basis }
}

function listGuestFacts(guest: GuestModel, model: ClusterModel): GuestDetails['facts'] {
  const { type, running, row, onboot, backedUp, needs = [] } = guest
  const uptimeMs = getCheckContext(model).evidence.measureUptimeMs?.(guest) ?? row.uptimeS * 1000
  const yesOrNo = (value: boolean | undefined) => mapDefined(value, (yes) => (yes ? 'yes' : 'no'))
  const facts = {
    Type: type === 'qemu' ? 'virtual machine' : 'container',
    'QEMU state': guest.frozen,
    Uptime: running ? formatDurationText(Math.floor(uptimeMs / 60_000) * 60_000) : undefined,
    CPU: row.cpus > 0 ? formatCount(row.cpus, 'core') : undefined,
    Memory: row.memoryMaxBytes > 0 ? formatUsage(running ? getUsedMemoryBytes(row) : 0, row.memoryMaxBytes) : undefined,
    Disk: row.diskBytes > 0 ? formatUsage(row.diskBytes, row.diskMaxBytes) : undefined,
    Storage: needs.join(', '),
    Addresses: guest.addresses.join(', '),
    'Starts at boot': yesOrNo(onboot),
    'In a backup job': yesOrNo(backedUp),
    Tags: guest.tags.join(', '),
  }
  return Object.entries(facts).flatMap(([name, value]) => (value ? [[name, value] as const] : []))
}

/**
 * The display names of Proxmox task types. The keys omit the prefix `qm`, `vz` or `ha`, so `qmigrate` becomes `igrate`.
 */
const TASK_NAMES: Readonly<Record<string, string>> = {
  start: 'Start',
  stop: 'Stop',
  shutdown: 'Shutdown',
  reboot: 'Reboot',
  reset: 'Reset',
  pause: 'Pause',
  resume: 'Resume',
  suspend: 'Hibernation',
  dump: 'Backup',
  igrate: 'Migration',
  migrate: 'Migration',
  snapshot: 'Snapshot',
  rollback: 'Rollback',
}

function describeTask({ type, node, user, startS, status }: Task): TimelineRow {
  const description = `${TASK_NAMES[type.replace(/^(?:qm|vz|ha)/, '')] ?? `Task ${type}`} on ${node} by ${user}`
  const hasFailed = status !== undefined && status !== 'OK' && !status.startsWith('WARNINGS')
  const sentence =
    status === undefined
      ? `${description} is running.`
      : hasFailed
        ? `${description} failed: ${stripFinalPeriod(status)}.`
        : `${description}.`
  return { at: toIsoTimestamp(startS * 1000), tone: hasFailed ? 'warning' : 'unknown', sentence }
}

const NO_CLUSTER = { will: [], refused: { code: 'no-such-cluster', sentence: 'No Proxmox cluster is configured.' } }

export async function previewGuestAction(daemon: Daemon, action: Omit<GuestAction, 'name'>): Promise<PreviewDetails> {
  const orders = daemon.guestOrderService?.()
  if (orders === undefined) return NO_CLUSTER
  const isStart = action.order === 'start-guest'
  const { hold: refusal, warning } = await orders.preview(isStart ? 'start' : 'resume', action)
  const guest = findClusterByName(daemon, action.cluster)?.model.guests.find(({ id }) => id === action.guest)
  const refused = refusal && { code: refusal.code, sentence: refusal.sentence }
  if (guest === undefined) return { will: [], refused }
  const effect = isStart ? 'will be started' : 'will be resumed'
  return {
    will: [`${formatGuestName(guest)} ${effect} on ${guest.node}.`],
    against: [findPauseWarning(guest)?.sentence, warning].filter((text) => text !== undefined),
    refused,
    facts: [guest.name, guest.node, guest.row.status],
  }
}

export async function previewReset(daemon: Daemon, action: Omit<GuestAction, 'name'>): Promise<PreviewDetails> {
  const preview = await daemon.guestOrderService?.()?.previewReset(action)
  if (preview === undefined) return NO_CLUSTER
  const refused = preview.hold && { code: preview.hold.code, sentence: preview.hold.sentence }
  const guest = findGuests(daemon, `${action.cluster}/${action.guest}`)[0]?.guest
  if (guest === undefined) return { will: [], refused }
  const isDryRun = getEffectiveMode(daemon.state()) === 'dry-run'
  const { needsStop, warning } = preview
  return {
    will: [
      needsStop
        ? `${formatGuestName(guest)} will be stopped on ${guest.node} without a shutdown, and then started, because its QEMU process is frozen. The stop takes over a minute.`
        : `${formatGuestName(guest)} will be reset on ${guest.node}, without a shutdown.`,
      `It will have ${formatDurationText(ORDERED_BOOT_MS)} to come back.`,
    ],
    against: [
      'Unsaved data in the VM will be lost.',
      ...(warning === undefined ? [] : [warning]),
      ...(isDryRun ? ['Dry-run mode only blocks automatic actions. If you confirm, the VM will really be reset.'] : []),
    ],
    refused,
    facts: [guest.name, guest.node, needsStop, warning],
  }
}
