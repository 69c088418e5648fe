import type { Guest, GuestCountSummary, GuestsResponse } from '../../api/cluster.ts'
import { formatGuestCounts } from '../../api/text/cluster.ts'
import { formatDurationText, formatPercentage, formatUsage, getUsedMemoryBytes } from '../../api/text/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'
import { type Cell, renderTable } from '../text/table.ts'

const COLUMNS = [
  { title: 'GUEST' },
  { title: 'NAME' },
  { title: 'NODE' },
  { title: 'STATE' },
  { title: 'UPTIME', alignRight: true, dropPriority: 3 },
  { title: 'CPU', alignRight: true, dropPriority: 1 },
  { title: 'MEMORY', alignRight: true, dropPriority: 2 },
  { title: 'HA', dropPriority: 4 },
  { title: 'TAGS', dropPriority: 5 },
  { title: 'REMARKS', isFreeText: true },
] as const

/** Renders the guests. Those that are down but should be running come first, and templates come last. */
export function guestsTable(guests: readonly Guest[], canvas: Canvas): string[] {
  const rank = (guest: Guest) => findLook(guest).rank
  return renderTable(COLUMNS, guests.toSorted((a, b) => rank(a) - rank(b)).map(guestRow), canvas)
}

function guestRow(guest: Guest): Cell[] {
  const { running } = guest
  return [
    guest.id,
    guest.name,
    guest.node,
    guestStateCell(guest),
    running === true ? formatDurationText(guest.uptimeS * 1000) : '',
    running === true ? formatPercentage(guest.cpuRatio) : '',
    running === true && guest.memoryMaxBytes > 0 ? formatUsage(getUsedMemoryBytes(guest), guest.memoryMaxBytes) : '',
    haStateCell(guest),
    guest.tags.join(' '),
    { text: guestNotes(guest).join('; '), style: 'yellow' },
  ]
}

type Look = { readonly rank: number; readonly style?: Style; readonly text?: string }

const LOOKS: Readonly<Record<string, Look>> = {
  down: { rank: 0, style: 'red', text: 'DOWN' },
  hung: { rank: 0, style: 'red' },
  frozen: { rank: 0, style: 'red' },
  starting: { rank: 1, style: 'yellow' },
  'shut down': { rank: 1, style: 'yellow' },
  unknown: { rank: 1, style: 'yellow' },
  running: { rank: 2, style: 'green' },
  stopped: { rank: 3, style: 'dim' },
  'node off': { rank: 3, style: 'dim' },
  template: { rank: 4, style: 'dim' },
}

/** A lock is left to the remarks, and QEMU's run state says more than `frozen`. */
function findLook(guest: Guest): Look {
  const { state, frozen, lock } = guest
  const shown = state === lock && frozen === undefined ? 'running' : state
  return { text: shown === 'frozen' ? frozen : shown, ...(LOOKS[shown] ?? { rank: 0, style: 'yellow' }) }
}

function guestStateCell(guest: Guest): Cell {
  const { text = '', style } = findLook(guest)
  return { text, style }
}

function haStateCell({ haState, haRequested }: Guest): Cell {
  if (haState === undefined) return ''
  if (haRequested === undefined || haRequested === haState) return haState
  return { text: `${haState}, should be ${haRequested}`, style: haState === 'error' ? 'red' : 'yellow' }
}

function guestNotes(guest: Guest): string[] {
  return [
    guest.lock === undefined ? '' : `locked: ${guest.lock}`,
    guest.task === undefined ? '' : `${guest.task} running`,
    guest.backedUp === false && !guest.template ? 'not in any enabled backup job' : '',
  ].filter((text) => text !== '')
}

/**
 * Renders each cluster's guests, and warns if the data is stale. The guest counts match those of the `cluster` command.
 */
export function renderGuests(
  clusters: readonly (GuestsResponse & {
    readonly guestCounts?: GuestCountSummary | undefined
    readonly onlyNode?: string
  })[],
  canvas: Canvas,
): string {
  const { paint, columns } = canvas
  const sections = clusters.map(({ cluster, onlyNode, trusted, guests, guestCounts }) => [
    ...(trusted
      ? []
      : [paint('red', wrap(`${describeSilence(cluster, onlyNode)} This is the last known state.`, columns, '  '))]),
    ...(guestCounts === undefined
      ? clusters.length > 1
        ? [paint('bold', sanitizeLine(`Cluster ${cluster}`))]
        : []
      : [
          wrap(
            `${paint('bold', sanitizeLine(onlyNode ?? `Cluster ${cluster}`))}: ${formatGuestCounts(guestCounts, paint)}`,
            columns,
            '  ',
          ),
          '',
        ]),
    ...(guests.length === 0 ? ['No matching guests.'] : guestsTable(guests, canvas)),
  ])
  return sections.map((lines) => lines.join('\n')).join('\n\n')
}

function describeSilence(cluster: string, onlyNode: string | undefined): string {
  return onlyNode === undefined ? `No node of cluster ${cluster} reports quorum.` : `${onlyNode} is not responding.`
}
