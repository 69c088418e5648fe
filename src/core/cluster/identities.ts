import type { Labels } from '../alert-catalog/types.ts'
import { DAY_MS } from '../time.ts'
import { type ClusterHost, matchNodesToHosts } from './host-matching.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'

// Proxmox reuses guest IDs, node names and device names. This file remembers what had each of them, so that whatever is
// stored under one ends or moves with its owner.

/** A guest, disk, node or device that has gone, or that now has the labels `to`. The labels are those of its alerts. */
export type SubjectChange = {
  readonly from: Labels
  readonly to?: Labels
  /** If set, only the ignore rules that were made before this Unix time move. Later ones end. */
  readonly movesRulesBeforeMs?: number
  readonly sentence: string
}

/**
 * `ids` has the SMBIOS UUID and the MAC addresses. A migration and a restore keep them, but a clone and a restore with
 * "unique" get new ones. All four keep a VM's creation time (`clone_vm` and `restore_update_config_line` in qemu-server
 * 9.2.6, `clone_vm` and `sanitize_and_merge_config` in pve-container).
 */
type GuestIdentity = { readonly name?: string; readonly ids: readonly string[]; readonly createdS?: number }

type KnownGuest = {
  /** Undefined until the guest's configuration has been read. */
  readonly identity?: GuestIdentity
  /** When the guest appeared under this ID. It is undefined if only an ignore rule has named the guest. */
  readonly listedSinceMs?: number
  /**
   * Set once the guest has existed beside a copy or its original. A rule that is made then means only one of the two.
   * For the original, this is when the copy appeared. It is 0 for the copy, and for both if their order is unknown.
   */
  readonly movesRulesBeforeMs?: number
  readonly missingSinceMs?: number
  /** If another guest had this ID before, the Unix time at which that one was found to be gone. */
  readonly replacedS?: number
}

export type Identities = {
  readonly guests: Readonly<Record<string, KnownGuest>>
  /** The serial number of the disk that last had each device name, by node. */
  readonly disks: Readonly<Record<string, Readonly<Record<string, string>>>>
  readonly nodes: readonly string[]
  /** The node that each configured host was last matched to. */
  readonly nodeByHost: Readonly<Record<string, string>>
}

type ListedDisk = { readonly name: string; readonly serial: string }
type IdentityInputs = {
  readonly model: ClusterModel
  readonly hosts: readonly ClusterHost[]
  /** Returns undefined if the node's disks have not been read. */
  readonly listDisks: (node: string) => readonly ListedDisk[] | undefined
}

/** How long a deleted guest is remembered, so that it is recognized if it is restored from a backup. */
const DELETED_GUEST_RETENTION_MS = 30 * DAY_MS

/** Returns the first record of a cluster. It includes `subjects`, because those may have gone before it was begun. */
export function createIdentities(subjects: readonly Labels[]): Identities {
  return {
    guests: Object.fromEntries(subjects.flatMap(({ guest }) => (guest ? [[guest, {}]] : []))),
    disks: {},
    nodes: [...new Set(subjects.flatMap(({ node }) => node ?? []))],
    nodeByHost: {},
  }
}

/** Compares the record with what is listed now. Nothing changes for whatever cannot be read. */
export function updateIdentities(
  before: Identities,
  inputs: IdentityInputs,
): { readonly identities: Identities; readonly changes: readonly SubjectChange[] } {
  const changes: SubjectChange[] = []
  const { nodes, nodeByHost } = updateNodes(before, inputs, changes)
  const disks = inputs.model.members === undefined ? { ...before.disks } : pick(before.disks, nodes)
  for (const { name: node } of inputs.model.nodes) {
    const listed = inputs.listDisks(node)
    if (listed !== undefined) disks[node] = updateDisks(disks[node] ?? {}, listed, node, changes)
  }
  const guests = updateGuests(before.guests, inputs.model, changes)
  const { cluster } = inputs.model
  return {
    identities: { guests, disks, nodes, nodeByHost },
    changes: changes.map((change) => ({ ...change, from: { cluster, ...change.from } })),
  }
}

/** Lists the hosts whose node has been removed from the cluster. */
export function listFormerHosts({ nodes, nodeByHost }: Identities): readonly string[] {
  return Object.entries(nodeByHost).flatMap(([host, node]) => (nodes.includes(node) ? [] : host))
}

function updateNodes(before: Identities, { model, hosts }: IdentityInputs, changes: SubjectChange[]) {
  const { members } = model
  if (members === undefined) return before
  const nodes = members.map(({ name }) => name)
  for (const node of before.nodes.filter((name) => !nodes.includes(name)))
    changes.push({ from: { node }, sentence: `${node} has left the cluster.` })
  const hostNames = hosts.map(({ name }) => name)
  const nodeByHost = pick(before.nodeByHost, hostNames)
  for (const [node, host] of matchNodesToHosts(members, hosts)) nodeByHost[host] = node
  return { nodes, nodeByHost }
}

/** A missing disk keeps its name until another one takes it, because its alert is reported under that name. */
function updateDisks(
  before: Readonly<Record<string, string>>,
  listed: readonly ListedDisk[],
  node: string,
  changes: SubjectChange[],
): Record<string, string> {
  const identified = listed.filter(({ serial }) => serial !== '' && serial !== 'unknown')
  const current = Object.fromEntries(identified.map(({ name, serial }) => [name, serial]))
  const after = { ...current }
  for (const [disk, serial] of Object.entries(before)) {
    if (after[disk] === serial) continue
    // Some USB enclosures report one serial number for all their disks, which then cannot be told apart.
    const isUnique = [before, current].every(
      (disks) => Object.values(disks).filter((each) => each === serial).length === 1,
    )
    const newName = isUnique ? identified.find((other) => other.serial === serial)?.name : undefined
    const from = { node, disk }
    if (newName !== undefined)
      changes.push({ from, to: { disk: newName }, sentence: `Disk ${disk} on ${node} is now named ${newName}.` })
    else if (after[disk] !== undefined)
      changes.push({ from, sentence: `Another disk is now named ${disk} on ${node}.` })
    else after[disk] = serial
  }
  return after
}

function updateGuests(
  before: Identities['guests'],
  { guests, trusted, sections, at }: ClusterModel,
  changes: SubjectChange[],
): Identities['guests'] {
  // A token that has lost VM.Audit gets an empty list instead of an error.
  if (!trusted || sections.resources?.fresh !== true || guests.length === 0) return before
  const after: Record<string, KnownGuest> = {}
  for (const guest of guests) {
    const [known = {}, identity] = [before[guest.id], identifyGuest(guest)]
    const { missingSinceMs, ...present } = known
    const isNew = missingSinceMs !== undefined || known.listedSinceMs === undefined
    const listedSinceMs = isNew ? at.wallMs : known.listedSinceMs
    if (identity === undefined) after[guest.id] = { ...known, listedSinceMs }
    else if (isSameGuest(known, identity)) after[guest.id] = { ...present, identity, listedSinceMs }
    else {
      changes.push({ from: { guest: guest.id }, sentence: `${guest.id} is now another guest, ${guest.name}.` })
      after[guest.id] = {
        identity,
        listedSinceMs: at.wallMs,
        replacedS: Math.floor((missingSinceMs ?? at.wallMs) / 1000),
      }
    }
  }
  markCopies(after)
  for (const [guest, known] of Object.entries(before)) {
    if (after[guest] !== undefined) continue
    const missing = { ...known, missingSinceMs: known.missingSinceMs ?? at.wallMs }
    const { movesRulesBeforeMs } = known
    const restored = guests.find(({ id }) => isSuccessorOf(known, after[id]))
    if (restored !== undefined)
      changes.push({
        from: { guest },
        to: { guest: restored.id },
        movesRulesBeforeMs,
        sentence: `${guest} is now ${restored.id}.`,
      })
    else if (at.wallMs - missing.missingSinceMs >= DELETED_GUEST_RETENTION_MS)
      changes.push({ from: { guest }, sentence: `${guest} was deleted.` })
    else after[guest] = missing
  }
  return after
}

/** Sets `movesRulesBeforeMs` for the guests that share a UUID or a MAC address, as they do during a restore test. */
function markCopies(listed: Record<string, KnownGuest>): void {
  const owners = Object.entries(listed).flatMap(([guest, { identity, listedSinceMs = 0 }]) =>
    [...new Set(identity?.ids)].map((id) => ({ id, guest, listedSinceMs })),
  )
  for (const copies of Map.groupBy(owners, ({ id }) => id).values()) {
    const [, firstCopy] = copies.toSorted((a, b) => a.listedSinceMs - b.listedSinceMs)
    if (firstCopy === undefined) continue
    for (const { guest, listedSinceMs } of copies) {
      const limitMs = listedSinceMs < firstCopy.listedSinceMs ? firstCopy.listedSinceMs : 0
      const known = listed[guest]
      listed[guest] = { ...known, movesRulesBeforeMs: Math.min(limitMs, known?.movesRulesBeforeMs ?? limitMs) }
    }
  }
}

/** Reports whether a listed guest was restored from a deleted one. A guest that was there first cannot have been. */
function isSuccessorOf(deleted: KnownGuest, listed: KnownGuest = {}): boolean {
  const isYounger = (listed.listedSinceMs ?? 0) > (deleted.listedSinceMs ?? 0)
  return isYounger && deleted.movesRulesBeforeMs !== 0 && isCopyOf(deleted.identity, listed.identity)
}

/** Returns undefined while the configuration is unread, or is the placeholder of a restore or a clone. */
function identifyGuest({ configuredName: name, uuid, macs = [], createdS, lock }: GuestModel) {
  const ids = uuid === undefined ? macs : [uuid, ...macs]
  const isPlaceholder = lock === 'create' || lock === 'clone' || (name === undefined && ids.length === 0)
  return isPlaceholder ? undefined : { name, ids, createdS }
}

/**
 * A guest that has been listed all along may be renamed or get a new network card, but not both at once. One that was
 * deleted must come back with its name, and with one of its IDs or its creation time. A restore with "unique" replaces
 * the IDs, and containers have no creation time.
 */
function isSameGuest({ identity: before, missingSinceMs }: KnownGuest, now: GuestIdentity): boolean {
  if (before === undefined) return missingSinceMs === undefined
  const hasSameIds = sharesId(before, now) || before.ids.length + now.ids.length === 0
  const isNamesake = before.name === now.name && before.createdS === now.createdS
  if (missingSinceMs === undefined) return hasSameIds || isNamesake
  return hasSameIds ? before.name === now.name : isNamesake && now.createdS !== undefined
}

function isCopyOf(original: GuestIdentity | undefined, other: GuestIdentity | undefined): boolean {
  return original !== undefined && other !== undefined && original.name === other.name && sharesId(original, other)
}

const sharesId = (a: GuestIdentity, b: GuestIdentity) => a.ids.some((id) => b.ids.includes(id))

function pick<T>(values: Readonly<Record<string, T>>, keys: readonly string[]): Record<string, T> {
  return Object.fromEntries(Object.entries(values).filter(([key]) => keys.includes(key)))
}
