import { expect } from 'vitest'
import type { DaemonProcess } from './daemon-process.ts'
import type { LabSite } from './lab-site.ts'

/** Returns the codes of the events about one host, without those that vary from run to run. */
export async function story(daemon: DaemonProcess, host: string): Promise<string[]> {
  const reported = await daemon.events('limit=1000')
  const quiet = new Set(['host-silent', 'refused', 'host-wedged', 'host-unknown'])
  return reported.filter((event) => event.host === host && !quiet.has(event.code)).map(({ code }) => code)
}

export const switchings = (site: LabSite) =>
  site.lab.state().relayChanges.map(({ outlet, on, by }) => `${outlet} ${on ? 'on' : 'off'} by ${by}`)

/** The value of one sample on the metrics page. */
export async function metric(daemon: DaemonProcess, sample: string): Promise<number> {
  const line = (await daemon.get('/metrics')).text.split('\n').find((each) => each.startsWith(`${sample} `))
  return Number(line?.slice(sample.length))
}

export function orderly(site: LabSite): void {
  const { violations, hosts } = site.lab.state()
  expect(violations).toEqual([])
  expect(site.breadcrumbs()).toEqual([])
  expect(hosts.map(({ state }) => state)).toEqual(hosts.map(() => 'up'))
}
