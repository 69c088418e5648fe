import type { QDevice } from '../state/features/update-observation.ts'
import { elapsedMs } from '../time.ts'
import { areReadingsConcurrent } from './change-times.ts'
import type { TimedReading } from './types.ts'

export const QDEVICE_STOPPED_MESSAGE = 'corosync-qdevice is not running there'

export type QDeviceReading = TimedReading<QDevice> & { readonly node: string }

/**
 * Combines the QDevice states that the nodes report. Each node runs its own QDevice daemon, so the result is `failed`
 * if any node reports a failure.
 *
 * A node whose daemon is stopped responds as if there were no QDevice (in pve-cluster 9.1.6, PVE/API2/ClusterConfig.pm
 * returns `{}` if the daemon's socket is missing). Such a response is therefore treated as a failure if another node
 * reports a QDevice.
 */
export function mergeQdeviceReadings<W extends QDeviceReading>(readings: readonly W[]): W | undefined {
  const failed = readings.find(({ value }) => value.state === 'failed')
  if (failed !== undefined) return failed
  const readingsWithDevice = readings.filter(({ value }) => value.state !== 'none')
  for (const emptyReading of readings.filter(({ value }) => value.state === 'none')) {
    // Skip pairs of readings taken around the time when the QDevice was added or removed. They may differ just because
    // one node has not been polled again yet.
    const deviceReading = readingsWithDevice.find((other) => areReadingsConcurrent(emptyReading, other, 'qdevice'))
    if (deviceReading === undefined) continue
    return { ...emptyReading, value: { ...deviceReading.value, state: 'failed', words: QDEVICE_STOPPED_MESSAGE } }
  }
  return readings.toSorted((a, b) => elapsedMs(a.at, b.at))[0]
}
