import { describeFreeSpace } from '../../alert-catalog/worsening.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { asRows, asText, numberOrZero } from '../../lenient-parse.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { isDataCurrent } from '../frame/evaluate.ts'
import { get, type Reading } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { splitNodeSubject } from '../nodes/persistent-faults.ts'

/** An LVM thin pool. `name` is `VG/LV`, such as `pve/data`. `metadataRatio` is 0 only if the pool is not active. */
type ThinPool = { readonly name: string; readonly dataRatio: number; readonly metadataRatio: number }

const THIN_METADATA_USAGE_THRESHOLD: Threshold = {
  key: 'thinMetadataFull',
  unit: 'percent',
  default: 80,
  scope: ['node'],
  description: 'PveThinPoolMetadataFull fires when an LVM thin pool’s metadata usage exceeds this percentage.',
}

/**
 * Reports whether the node has an LVM storage. Callers use this to avoid waking disks, because LVM commands read the
 * label of each physical volume. On a node with an LVM storage, Proxmox already runs such commands every ten seconds,
 * so one more is harmless.
 */
export function hasLvmStorage(clusters: readonly ClusterModel[], node: string): boolean {
  return clusters.some(({ storages }) =>
    storages.some((storage) => storage.node === node && storage.type.startsWith('lvm')),
  )
}

export const thinPoolsReading: Reading<readonly ThinPool[]> = {
  name: 'lvmthin',
  description: 'the LVM thin pools',
  scope: 'node',
  intervalMs: 10 * MINUTE,
  isSlow: true,
  isStored: true,
  getEssentials: (pools) => pools.map(({ name, dataRatio }) => [name, dataRatio === 0]),
  requiredPrivileges: [{ path: '/', anyOf: ['Sys.Audit'], below: false }],
  *read({ node, clusters, previous }) {
    // Skip the request if all pools are empty and the node has no LVM storage. This is common: the Proxmox installer
    // creates a pool, and the empty pool remains when the user removes its storage.
    const isUnused = previous?.every(({ dataRatio }) => dataRatio === 0) === true
    if (isUnused && !hasLvmStorage(clusters, node)) return []
    const ratio = (used: unknown, size: unknown) =>
      numberOrZero(size) > 0 ? numberOrZero(used) / numberOrZero(size) : 0
    return asRows(yield* get('/nodes/{node}/disks/lvmthin', { node }))?.map((pool) => ({
      name: [asText(pool.vg), asText(pool.lv)].filter((part) => part !== '').join('/'),
      dataRatio: ratio(pool.used, pool.lv_size),
      metadataRatio: ratio(pool.metadata_used, pool.metadata_size),
    }))
  },
}

function listThinPools(context: ClusterContext): (ThinPool & { readonly node: string; readonly subject: string })[] {
  return context
    .listKnownValues(thinPoolsReading)
    .flatMap(({ node, value }) => value.map((pool) => ({ ...pool, node, subject: `${node}/${pool.name}` })))
}

const metadataFull: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'pool'],
  description:
    'An LVM thin pool’s metadata usage exceeds `thresholds.thinMetadataFull`. Proxmox shows only the pool’s data usage.',
  firstStep: 'Extend the metadata volume with lvextend --poolmetadatasize +1G VG/POOL, or delete snapshots.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, pool }) => `Thin pool ${pool} on ${node} is low on metadata space`,
  findProblems: (context) =>
    listThinPools(context)
      .filter(
        ({ node, metadataRatio }) => metadataRatio * 100 > context.threshold(THIN_METADATA_USAGE_THRESHOLD, { node }),
      )
      .map(({ subject, name, node, metadataRatio }) => ({
        subject,
        sentence: `Thin pool ${name} on ${node} has used ${Math.floor(metadataRatio * 100)} % of its metadata space. If the space runs out, the pool will become read-only and may need to be repaired.`,
        facts: describeFreeSpace(metadataRatio),
      })),
  // Keep the alert open while the pool is inactive. A pool that has run out of metadata space often cannot be activated
  // after the next boot.
  isKnown: (context, subject) =>
    isDataCurrent(thinPools, context, subject) &&
    !listThinPools(context).some((pool) => pool.subject === subject && pool.metadataRatio === 0),
  describeResolution(subject, context) {
    const [node, name] = splitNodeSubject(subject)
    const pool = listThinPools(context).find((candidate) => candidate.subject === subject)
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
  thresholds: [THIN_METADATA_USAGE_THRESHOLD],
  alerts: { PveThinPoolMetadataFull: metadataFull },
  applies: (context) =>
    context.model.nodes.some(({ name }) => {
      const result = context.read(thinPoolsReading, name)
      return result.state === 'unknown' || (result.state === 'known' && result.value.length > 0)
    }),
  metrics: {
    proxmox_watchdog_cluster_thin_pool_metadata_used_ratio: {
      help: "Fraction of the LVM thin pool's metadata space in use, from 0 to 1.",
      labels: ['node', 'pool'],
      samples: (context) =>
        buildMetricSamples(listThinPools(context), ({ node, name, metadataRatio }) => [
          { node, pool: name },
          metadataRatio || undefined,
        ]),
    },
  },
  rows: (context) =>
    listThinPools(context).map(({ subject, name, node, dataRatio, metadataRatio }) => ({
      subject,
      name: `${name} on ${node}`,
      ...(metadataRatio === 0 && { state: 'unknown' }),
      values: [
        { label: 'Data', ratio: dataRatio },
        { label: 'Metadata', ratio: metadataRatio },
      ],
    })),
}
