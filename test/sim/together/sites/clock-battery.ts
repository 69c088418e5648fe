import type { Site } from '../site.ts'
import type { Watchdog } from '../watchdog.ts'
import { SECOND_NAME_SERVER, serviceAddress } from './build.ts'
import type { SiteSpec } from './traits.ts'

/** systemd-timesyncd saves the time every minute, so the saved time is this old on average. */
const SAVED_TIME_AGE_MS = 30_000
/** The clock is set once the router and a name server have worked for this long, and the watchdog has had time to start. */
const SYNC_AFTER_MS = 120_000
const RETRY_MS = 5_000

/**
 * Makes each watchdog's own machine a Raspberry Pi, unless it is a laptop. It boots with the last time that it has
 * saved, and its clock steps to the true time once it can reach a time server.
 */
export function removeClockBatteries(site: Site, spec: SiteSpec): void {
  const { network } = site
  const nameServers = [serviceAddress(spec, 'nameServer'), ...(spec.secondNameServer ? [SECOND_NAME_SERVER] : [])]
  const isOnline = () => network.isRouting && nameServers.some((server) => network.reaches(server))
  for (const watchdog of site.watchdogs) {
    const { vmid, hasOwnBattery } = watchdog.home
    if (vmid === undefined && !hasOwnBattery) removeClockBattery(site, watchdog, isOnline)
  }
}

function removeClockBattery(site: Site, watchdog: Watchdog, isOnline: () => boolean): void {
  const { machine } = watchdog
  let savedMs = 0
  let cancelSync = () => {}
  const synchronize = (onlineMs: number) => {
    if (onlineMs < SYNC_AFTER_MS) {
      cancelSync = site.time.after(RETRY_MS, () => synchronize(site.atThisMoment(isOnline) ? onlineMs + RETRY_MS : 0))
      return
    }
    site.note(`WORLD the clock of the watchdog steps by ${Math.round(-machine.wallClockOffsetMs / 1000)} s`)
    machine.wallClockOffsetMs = 0
  }
  watchdog.onMachineChange = (isOn) => {
    if (isOn) {
      machine.wallClockOffsetMs += savedMs - machine.now().wallMs
      synchronize(0)
    } else {
      savedMs = machine.now().wallMs - SAVED_TIME_AGE_MS
      cancelSync()
    }
  }
}
