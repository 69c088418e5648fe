import { expect } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { Phone } from '../guests/phone.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { letDnsRing } from '../sites/dns-choice.ts'
import { MINI_PC, SUBJECT } from '../sites/traits.ts'

export const [WEB, DNS] = [8080, 53]

/** Opens a mini PC whose name server is a guest. Its web page is in the configuration, and its owner lets its DNS ring. */
export async function openPihole({ restarts = undefined, prepare = undefined } = {}) {
  let phone: Phone
  const { site, wait } = await openSite(
    { ...MINI_PC, subject: 'pihole', restarts },
    (site) => {
      phone = new Phone(site, 'ntfy', { hasAudience: true })
      site.nodes.withdrawUpdates()
      prepare?.(site)
    },
    new Audience(),
    5,
  )
  letDnsRing(site, SUBJECT)
  const guest = site.cluster.guests.find(({ name }) => name === SUBJECT)
  const daemon = () => site.watchdog.daemon
  return {
    ...{ site, wait, guest, phone, daemon },
    act: (kind, fields = {}) => expect(site.act({ kind, guest: guest.id, ...fields })).toBe(true),
    choose: (choice) => daemon().applicationChoices().choose({ cluster: 'main', guest: guest.id, by: 'anna' }, choice),
    countReboots: () => site.changes.filter((change) => change.includes('/status/reboot')).length,
  }
}
