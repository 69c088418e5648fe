import type { QDevice } from '../state/features/update-observation.ts'
import { elapsedMs } from '../time.ts'
import { saidAtOnce } from './since.ts'
import type { Read } from './types.ts'

export const DAEMON_STOPPED = 'corosync-qdevice is not running there'

export type QDeviceWord = Read<QDevice> & { readonly node: string }

/**
 * What all that were heard make of the QDevice: one that lost it counts, whatever the others say, since each node has a
 * device daemon of its own. A node whose daemon does not run answers as if there was no QDevice (pve-cluster 9.1.6,
 * PVE/API2/ClusterConfig.pm: `{}` without its socket): that is true only where no other node has one.
 */
export function combinedQdevice<W extends QDeviceWord>(readings: readonly W[]): W | undefined {
  const failed = readings.find(({ value }) => value.state === 'failed')
  if (failed !== undefined) return failed
  const having = readings.filter(({ value }) => value.state !== 'none')
  for (const dead of readings.filter(({ value }) => value.state === 'none')) {
    // Where it was just set up or removed, some have not been asked since.
    const device = having.find((other) => saidAtOnce(dead, other, 'qdevice'))
    if (device === undefined) continue
    return { ...dead, value: { ...device.value, state: 'failed', words: DAEMON_STOPPED } }
  }
  return readings.toSorted((a, b) => elapsedMs(a.at, b.at))[0]
}
