import type { ClusterModel } from '../../cluster/model-types.ts'
import { number, rows, text } from '../../loose.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { isDataCurrent } from '../frame/judge.ts'
import { get, type Reading } from '../frame/reading.ts'
import { samplesOf } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { splitNodeSubject } from '../nodes/lasting-faults.ts'

/** `name` is `VG/LV`, such as `pve/data`. Proxmox reports a `metadataRatio` of 0 only for a pool that is not active. */
type ThinPool = { readonly name: string; readonly dataRatio: number; readonly metadataRatio: number }

const THIN_METADATA_FULL: Threshold = {
  key: 'thinMetadataFull',
  unit: 'percent',
  default: 80,
  per: ['node'],
  describe: 'PveThinPoolMetadataFull fires when an LVM thin pool’s metadata usage exceeds this percentage.',
}

/**
 * Reports whether the node has an LVM storage, in which case Proxmox already runs LVM commands every ten seconds. On
 * other nodes, an additional LVM command could wake a disk, because LVM reads the label of each physical volume.
 */
export function hasLvmStorage(clusters: readonly ClusterModel[], node: string): boolean {
  return clusters.some(({ storages }) => storages.some((each) => each.node === node && each.type.startsWith('lvm')))
}

export const thinPoolsReading: Reading<readonly ThinPool[]> = {
  name: 'lvmthin',
  what: 'the LVM thin pools',
  per: 'node',
  everyMs: 10 * MINUTE,
  isSlow: true,
  isStored: true,
  needs: [{ path: '/', anyOf: ['Sys.Audit'], below: false }],
  *read({ node, clusters, previous }) {
    // The pool that the installer creates is often left behind, empty, after its storage has been removed.
    const isUnused = previous?.every(({ dataRatio }) => dataRatio === 0) === true
    if (isUnused && !hasLvmStorage(clusters, node)) return []
    const ratio = (used: unknown, size: unknown) => (number(size) > 0 ? number(used) / number(size) : 0)
    return rows(yield* get('/nodes/{node}/disks/lvmthin', { node }))?.map((pool) => ({
      name: [text(pool.vg), text(pool.lv)].filter((part) => part !== '').join('/'),
      dataRatio: ratio(pool.used, pool.lv_size),
      metadataRatio: ratio(pool.metadata_used, pool.metadata_size),
    }))
  },
}

function poolsOf(context: ClusterContext): (ThinPool & { readonly node: string; readonly subject: string })[] {
  return context
    .known(thinPoolsReading)
    .flatMap(({ node, value }) => value.map((pool) => ({ ...pool, node, subject: `${node}/${pool.name}` })))
}

const metadataFull: CheckAlert = {
  severity: 'warning',
  about: ['node', 'pool'],
  means:
    'An LVM thin pool’s metadata usage exceeds `thresholds.thinMetadataFull`. Proxmox shows only the pool’s data usage.',
  firstStep: 'Extend the metadata volume with lvextend --poolmetadatasize +1G VG/POOL, or delete snapshots.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, pool }) => `Thin pool ${pool} on ${node} is low on metadata space`,
  failing: (context) =>
    poolsOf(context)
      .filter(({ node, metadataRatio }) => metadataRatio * 100 > context.threshold(THIN_METADATA_FULL, { node }))
      .map(({ subject, name, node, metadataRatio }) => ({
        subject,
        sentence: `Thin pool ${name} on ${node} has used ${Math.floor(metadataRatio * 100)} % of its metadata space. If the space runs out, the pool will become read-only and may need to be repaired.`,
      })),
  // Keep the alert open while the pool is inactive. A pool that has run out of metadata space often cannot be activated
  // after the next boot.
  isKnown: (context, subject) =>
    isDataCurrent(thinPools, context, subject) &&
    !poolsOf(context).some((pool) => pool.subject === subject && pool.metadataRatio === 0),
  resolution(subject, context) {
    const [node, name] = splitNodeSubject(subject)
    const pool = poolsOf(context).find((each) => each.subject === subject)
    return pool === undefined
      ? `Thin pool ${name} on ${node} no longer exists.`
      : `Thin pool ${name} on ${node} is now using ${Math.floor(pool.metadataRatio * 100)} % of its metadata space.`
  },
}

export const thinPools: Check = {
  name: 'thin-pools',
  title: 'LVM thin pools',
  area: 'storage',
  readings: [thinPoolsReading],
  thresholds: [THIN_METADATA_FULL],
  alerts: { PveThinPoolMetadataFull: metadataFull },
  applies: (context) =>
    context.model.nodes.some(({ name }) => {
      const read = context.read(thinPoolsReading, name)
      return read.state === 'unknown' || (read.state === 'known' && read.value.length > 0)
    }),
  metrics: {
    proxmox_watchdog_cluster_thin_pool_metadata_used_ratio: {
      help: "Fraction of the LVM thin pool's metadata space in use, from 0 to 1.",
      labels: ['node', 'pool'],
      samples: (context) =>
        samplesOf(poolsOf(context), ({ node, name, metadataRatio }) => [
          { node, pool: name },
          metadataRatio || undefined,
        ]),
    },
  },
  rows: (context) =>
    poolsOf(context).map(({ subject, name, node, dataRatio, metadataRatio }) => ({
      subject,
      name: `${name} on ${node}`,
      ...(metadataRatio === 0 && { state: 'unknown' }),
      values: [
        { label: 'Data', ratio: dataRatio },
        { label: 'Metadata', ratio: metadataRatio },
      ],
    })),
}
