import type { GuestResource, NodeRow, Resources, StorageRow } from '../../../core/cluster/types.ts'
import {
  asBoolean,
  asRows,
  asText,
  maybeNumber,
  maybeText,
  numberOrZero,
  optional,
  type Row,
} from '../../../core/lenient-parse.ts'

/**
 * Parses `GET /cluster/resources`. If a node is unreachable, Proxmox keeps returning its last values without marking
 * them as stale. After some minutes, Proxmox omits the name and template flag of that node's guests, but still reports
 * their tags and lock (pve-manager, PVE/API2Tools.pm, extract_vm_stats). The omitted fields are filled in from
 * `previousGuests`, which is keyed by guest ID.
 */
export function readResources(
  data: unknown,
  previousGuests?: ReadonlyMap<string, GuestResource>,
): Resources | undefined {
  const resourceRows = asRows(data)
  if (resourceRows === undefined) return undefined
  const guests: GuestResource[] = []
  const nodes: NodeRow[] = []
  const storages: StorageRow[] = []
  for (const row of resourceRows) {
    if (row.type === 'qemu' || row.type === 'lxc') guests.push(...parseGuestRow(row, row.type, previousGuests))
    else if (row.type === 'node') nodes.push(parseNodeRow(row))
    else if (row.type === 'storage') storages.push(parseStorageRow(row))
  }
  const visiblePools = [...new Set(resourceRows.flatMap(({ pool }) => maybeText(pool) ?? []))]
  if (visiblePools.length > 0) for (const guest of guests) Object.assign(guest, { visiblePools })
  return { guests, nodes, storages }
}

/** Parses `GET /nodes/{node}/qemu?full=1` or `GET /nodes/{node}/lxc` into the rows that pvestatd would have reported. */
export function readNodeGuests(data: unknown, node: string, type: GuestResource['type']): readonly GuestResource[] {
  return (asRows(data) ?? []).flatMap((row) =>
    parseGuestRow({ ...row, node, status: row.qmpstatus ?? row.status, maxcpu: row.cpus }, type),
  )
}

function parseGuestRow(
  row: Row,
  type: GuestResource['type'],
  previousGuests?: ReadonlyMap<string, GuestResource>,
): GuestResource[] {
  const vmid = maybeNumber(row.vmid)
  if (vmid === undefined) return []
  const id = `${type}/${vmid}`
  const previous = row.name === undefined ? previousGuests?.get(id) : undefined
  return [
    {
      id,
      vmid,
      type,
      name: maybeText(row.name) ?? previous?.name ?? String(vmid),
      node: asText(row.node),
      status: maybeText(row.status) ?? 'unknown',
      template: asBoolean(row.template ?? previous?.template),
      tags: parseTags(row.tags),
      uptimeS: numberOrZero(row.uptime),
      cpuRatio: numberOrZero(row.cpu),
      cpus: numberOrZero(row.maxcpu),
      memoryBytes: numberOrZero(row.mem),
      memoryMaxBytes: numberOrZero(row.maxmem),
      diskBytes: numberOrZero(row.disk),
      diskMaxBytes: numberOrZero(row.maxdisk),
      netInBytes: numberOrZero(row.netin),
      netOutBytes: numberOrZero(row.netout),
      diskReadBytes: numberOrZero(row.diskread),
      diskWriteBytes: maybeNumber(row.diskwrite),
      hostMemoryBytes: maybeNumber(row.memhost),
      lock: maybeText(row.lock),
      pool: maybeText(row.pool),
      // A resource that no manager has picked up has the state of its configuration, which can omit the default.
      haState: row.hastate === null ? 'started' : maybeText(row.hastate),
    },
  ]
}

function parseNodeRow(row: Row): NodeRow {
  return {
    node: asText(row.node),
    online: row.status === 'online',
    uptimeS: numberOrZero(row.uptime),
    cpuRatio: numberOrZero(row.cpu),
    cpus: numberOrZero(row.maxcpu),
    memoryBytes: numberOrZero(row.mem),
    memoryMaxBytes: numberOrZero(row.maxmem),
    diskBytes: numberOrZero(row.disk),
    diskMaxBytes: numberOrZero(row.maxdisk),
    level: asText(row.level),
    ...optional('haState', maybeText(row.hastate)),
  }
}

function parseStorageRow(row: Row): StorageRow {
  const node = asText(row.node)
  const name = asText(row.storage)
  return {
    id: `storage/${node}/${name}`,
    node,
    storage: name,
    status: maybeText(row.status) ?? 'unknown',
    shared: asBoolean(row.shared),
    content: asText(row.content),
    pluginType: asText(row.plugintype),
    usedBytes: numberOrZero(row.disk),
    totalBytes: numberOrZero(row.maxdisk),
  }
}

/** Splits a tag list. Proxmox separates tags with semicolons, but also accepts commas and spaces. */
export function parseTags(value: unknown): readonly string[] {
  return asText(value).match(/[^;,\s]+/g) ?? []
}
