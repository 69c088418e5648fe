import { findReportedCondition } from '../alert-catalog/guest-conditions.ts'
import type { Incident } from '../alert-catalog/types.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { chooseGuestRemedy, isCancellable } from '../guests/remedies.ts'
import { findCheckContext, listAlertGuests } from '../problems/down/site.ts'
import type { Site } from '../problems/types.ts'
import { isUsedUpBy, type KeyRecord, type Offer, type Remedy } from './keys.ts'

// This file chooses the buttons of a message.

export type OfferContext = {
  readonly site: Site | undefined
  readonly channel: string
  readonly isRing: boolean
  /** True if the message changes or replaces an earlier one. */
  readonly isEdit: boolean
  /** The firing incidents that the message is about, beginning with the one that it links to. */
  readonly incidents: readonly Incident[]
  /** Those of them that must be acknowledged to stop its reminders. */
  readonly leads: readonly Incident[]
  /** The keys of all channels, oldest first. */
  readonly keys: readonly KeyRecord[]
  readonly mayOffer: (remedy: Remedy) => boolean
}

/** Returns at most two offers. */
export function chooseOffers(context: OfferContext): readonly Offer[] {
  const { isRing } = context
  const kept = isRing ? [] : listKeptOffers(context)
  const acknowledgement = isRing ? offerAcknowledgement(context) : kept.findLast(({ order }) => order === 'acknowledge')
  const remedy = isRing ? offerRemedy(context) : kept.findLast(({ target }) => target !== undefined)
  return [acknowledgement, offerCancellation(context) ?? remedy].filter((offer) => offer !== undefined)
}

/** A later post supersedes the ring, so it takes over its buttons. */
function listKeptOffers({ keys, channel, incidents, isEdit, mayOffer }: OfferContext): readonly Offer[] {
  return keys
    .filter((key) => key.channel === channel && key.usedMs === undefined)
    .map(({ offer }) => offer)
    .filter((offer) => incidents.some(({ id }) => offer.incidents.includes(id)))
    .filter((offer) => isEdit || offer.target === undefined || mayOffer(offer))
}

function offerAcknowledgement({ leads }: OfferContext): Offer | undefined {
  return leads.length === 0 ? undefined : { order: 'acknowledge', incidents: leads.map(({ id }) => id) }
}

function offerCancellation({ site, incidents }: OfferContext): Offer | undefined {
  const announcements = incidents.filter((incident) => site !== undefined && isCancellable(site.state, incident))
  if (announcements.length === 0) return undefined
  return { order: 'cancel-restart', incidents: announcements.map(({ id }) => id) }
}

/** A remedy that has been tried is not offered again for the same failure. */
function offerRemedy({ site, incidents, keys, mayOffer }: OfferContext): Offer | undefined {
  const failures = incidents.filter(reportsGuestFailure)
  const [lead] = failures
  if (site === undefined || lead === undefined || lead !== incidents[0]) return undefined
  const [guest, ...others] = new Set(failures.flatMap(({ labels }) => listAlertGuests(site, labels)))
  const context = findCheckContext(site, lead.labels.cluster)
  if (guest?.configAgeMs === undefined || others.length > 0 || context === undefined) return undefined
  const { model } = context
  const order = chooseGuestRemedy(guest, context, site.state)
  if (order === undefined) return undefined
  const target = { cluster: model.cluster, guest: guest.id, node: guest.node, identity: toIdentity(guest) }
  const offer = { order, target, incidents: failures.map(({ id }) => id) }
  const wasTried = keys.some((key) => key.usedMs !== undefined && isUsedUpBy(offer, key.offer))
  return !wasTried && mayOffer(offer) ? offer : undefined
}

function reportsGuestFailure({ source, labels: { alertname } }: Incident): boolean {
  return source === 'own' && findReportedCondition(alertname) !== undefined
}

export function toIdentity(guest: Pick<GuestModel, 'configuredName' | 'uuid' | 'macs' | 'createdS'>): string {
  return JSON.stringify([guest.configuredName, guest.uuid, guest.macs ?? [], guest.createdS])
}
