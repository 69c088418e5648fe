import { STARTABLE_DAEMONS } from '../../cluster/daemons.ts'
import type { JournalReading } from '../frame/reading.ts'

// This file reads from a node's journal whether a daemon has failed by itself.

/** The stop of each daemon that is under way, or how its unit has come to be failed. */
type ServiceStops = Readonly<Record<string, 'stopping' | 'killed' | 'crashed'>>

/** Before Proxmox VE 8, systemd's lines about a start or stop have only the description of the unit. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  pvestatd: 'PVE Status Daemon',
  pvescheduler: 'Proxmox VE scheduler',
}

const listNames = (service: string) => [`${service}.service`, DESCRIPTIONS[service] ?? []].flat()
const UNIT = `(?:${STARTABLE_DAEMONS.flatMap(listNames).join('|').replaceAll('.', '\\.')})`

/**
 * A daemon that does not stop within five seconds is killed (`stop` in PVE/Daemon.pm). Its unit is then failed, as
 * after a crash, but systemd logs that failure between "Stopping" and "Stopped".
 */
export const serviceStopsReading: JournalReading<ServiceStops> = {
  name: 'service-stops',
  linePattern: new RegExp(`(?:Starting|Started|Stopping|Stopped) ${UNIT}|${UNIT}: Failed with result`),
  isStored: true,
  update(before, { identifier, message }) {
    const service = STARTABLE_DAEMONS.find((each) => listNames(each).some((name) => message.includes(name)))
    if (identifier !== 'systemd' || service === undefined) return before
    if (message.startsWith('Stopping')) return { ...before, [service]: 'stopping' }

    const { [service]: stop, ...others } = before ?? {}
    if (message.includes('Failed')) return { ...others, [service]: stop === 'stopping' ? 'killed' : 'crashed' }
    return stop === undefined || (stop === 'killed' && message.startsWith('Stopped')) ? before : others
  },
}

/**
 * When systemd last reloaded itself or one of the daemons, in milliseconds on the watchdog's wall clock. apt logs nothing
 * to the journal, but the packages ask for both (debian/postinst in pve-manager). The time before the first reload is
 * covered by the line of the node package's hook (deploy/node/apt/), which counts as one.
 */
export const lastReloadReading: JournalReading<number> = {
  name: 'last-reload',
  linePattern: new RegExp(`systemd\\[1\\]: Reloading(?:\\.| ${UNIT})| proxmox-watchdog-apt(?:\\[\\d+\\])?: `),
  isStored: true,
  update: (_before, _line, { now }) => now.wallMs,
}
