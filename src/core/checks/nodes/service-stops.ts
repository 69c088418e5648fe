import { STARTABLE_DAEMONS } from '../../cluster/daemons.ts'
import type { JournalReading } from '../frame/reading.ts'

/** The stop of each daemon that is under way, or that has left its unit failed. */
type ServiceStops = Readonly<Record<string, 'stopping' | 'killed'>>

const UNIT = `(?:${STARTABLE_DAEMONS.join('|')})\\.service`

/**
 * A daemon that does not stop within five seconds is killed (`stop` in PVE/Daemon.pm). Its unit is then failed, as
 * after a crash, but systemd logs that failure between "Stopping" and "Stopped".
 */
export const serviceStopsReading: JournalReading<ServiceStops> = {
  name: 'service-stops',
  linePattern: new RegExp(`(?:Starting|Stopping|Stopped) ${UNIT}|${UNIT}: Failed with result`),
  isStored: true,
  update(before, { identifier, message }) {
    const service = STARTABLE_DAEMONS.find((name) => message.includes(`${name}.service`))
    if (identifier !== 'systemd' || service === undefined) return before
    if (message.startsWith('Stopping')) return { ...before, [service]: 'stopping' }

    const { [service]: stop, ...others } = before ?? {}
    if (stop === undefined || (stop === 'killed' && message.startsWith('Stopped'))) return before
    return stop === 'stopping' && message.includes('Failed') ? { ...others, [service]: 'killed' } : others
  },
}
