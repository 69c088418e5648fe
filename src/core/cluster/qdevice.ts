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
 * If a node's daemon is stopped, the node reports that there is no QDevice. (In pve-cluster 9.1.6,
 * PVE/API2/ClusterConfig.pm returns `{}` if the daemon's socket is missing.) So the result is also `failed` if one node
 * reports a QDevice and another does not.
 */
export function mergeQdeviceReadings<W extends QDeviceReading>(readings: readonly W[]): W | undefined {
  const failed = readings.find(({ value }) => value.state === 'failed')
  if (failed !== undefined) return failed
  const readingsWithDevice = readings.filter(({ value }) => value.state !== 'none')
  for (const emptyReading of readings.filter(({ value }) => value.state === 'none')) {
    // If the QDevice was just added or removed, one reading may predate the change. Such a pair of readings does not
    // indicate a failure, so skip it.
    const deviceReading = readingsWithDevice.find((other) => areReadingsConcurrent(emptyReading, other, 'qdevice'))
    if (deviceReading === undefined) continue
    return { ...emptyReading, value: { ...deviceReading.value, state: 'failed', words: QDEVICE_STOPPED_MESSAGE } }
  }
  return readings.toSorted((a, b) => elapsedMs(a.at, b.at))[0]
}
