import type { GuestRow, NodeRow, Resources, StorageRow } from '../../../core/cluster/types.ts'
import { flag, maybeNumber, maybeText, number, optional, type Row, rows, text } from '../../../core/loose.ts'

/**
 * Parses `GET /cluster/resources`. Rows for nodes that the responding node cannot reach keep their last values and are
 * not marked as stale. After some minutes their guests lose the name and the template flag, but not the tags or the lock
 * (pve-manager, PVE/API2Tools.pm, extract_vm_stats). Those two are then taken from `known`, which is keyed by guest ID.
 */
export function readResources(data: unknown, known?: ReadonlyMap<string, GuestRow>): Resources | undefined {
  const all = rows(data)
  if (all === undefined) return undefined
  const guests: GuestRow[] = []
  const nodes: NodeRow[] = []
  const storages: StorageRow[] = []
  for (const row of all) {
    if (row.type === 'qemu' || row.type === 'lxc') guests.push(...parseGuestRow(row, row.type, known))
    else if (row.type === 'node') nodes.push(parseNodeRow(row))
    else if (row.type === 'storage') storages.push(parseStorageRow(row))
  }
  return { guests, nodes, storages }
}

function parseGuestRow(row: Row, type: GuestRow['type'], known?: ReadonlyMap<string, GuestRow>): GuestRow[] {
  const vmid = maybeNumber(row.vmid)
  if (vmid === undefined) return []
  const id = `${type}/${vmid}`
  const last = row.name === undefined ? known?.get(id) : undefined
  return [
    {
      id,
      vmid,
      type,
      name: maybeText(row.name) ?? last?.name ?? String(vmid),
      node: text(row.node),
      status: maybeText(row.status) ?? 'unknown',
      template: flag(row.template ?? last?.template),
      tags: parseTags(row.tags),
      uptimeS: number(row.uptime),
      cpuRatio: number(row.cpu),
      cpus: number(row.maxcpu),
      memoryBytes: number(row.mem),
      memoryMaxBytes: number(row.maxmem),
      diskBytes: number(row.disk),
      diskMaxBytes: number(row.maxdisk),
      netInBytes: number(row.netin),
      netOutBytes: number(row.netout),
      diskReadBytes: number(row.diskread),
      diskWriteBytes: number(row.diskwrite),
      ...optional('lock', maybeText(row.lock)),
      ...optional('pool', maybeText(row.pool)),
      ...optional('haState', maybeText(row.hastate)),
    },
  ]
}

function parseNodeRow(row: Row): NodeRow {
  return {
    node: text(row.node),
    online: row.status === 'online',
    uptimeS: number(row.uptime),
    cpuRatio: number(row.cpu),
    cpus: number(row.maxcpu),
    memoryBytes: number(row.mem),
    memoryMaxBytes: number(row.maxmem),
    diskBytes: number(row.disk),
    diskMaxBytes: number(row.maxdisk),
    level: text(row.level),
    ...optional('haState', maybeText(row.hastate)),
  }
}

function parseStorageRow(row: Row): StorageRow {
  const node = text(row.node)
  const name = text(row.storage)
  return {
    id: `storage/${node}/${name}`,
    node,
    storage: name,
    status: maybeText(row.status) ?? 'unknown',
    shared: flag(row.shared),
    content: text(row.content),
    pluginType: text(row.plugintype),
    usedBytes: number(row.disk),
    totalBytes: number(row.maxdisk),
  }
}

/** Splits a tag list. Proxmox writes semicolons, but also accepts commas and spaces. */
function parseTags(value: unknown): readonly string[] {
  return text(value)
    .split(/[;,\s]+/)
    .filter((tag) => tag !== '')
}
