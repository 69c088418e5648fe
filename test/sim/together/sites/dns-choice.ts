// `compare` loads this file beside older programs, which lack `DNS_ID`.
import * as ports from '../../../../src/core/guests/applications/ports.ts'
import { BY } from '../episodes.ts'
import type { Site } from '../site.ts'

/** The owner lets the DNS of a guest ring, with the answer that `setup` sends. It moves no probe. */
export function letDnsRing(site: Site, name: string): void {
  const { watchdog, cluster } = site
  const guest = cluster.guests.find((each) => each.name === name)
  if (guest === undefined) return
  const answer = { cluster: cluster.name, guest: guest.id, id: ports.DNS_ID, rings: true }
  const outcome = watchdog.inProcess(() => watchdog.daemon?.applicationChoices()?.answer([answer], BY))
  if (outcome?.ok !== true) site.fault(`the DNS of ${name} has not been found`)
}
