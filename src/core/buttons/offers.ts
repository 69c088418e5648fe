import { findReportedCondition } from '../alert-catalog/guest-conditions.ts'
import type { Incident } from '../alert-catalog/types.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { formatGuestName } from '../format.ts'
import { chooseGuestRemedy, isCancellable } from '../guests/remedies.ts'
import { findAlertGuest, findCheckContext, listAlertGuests } from '../problems/down/site.ts'
import type { Site } from '../problems/types.ts'
import { isUsedUpBy, type KeyRecord, type Offer, type Remedy } from './keys.ts'
import type { RemedyPreview } from './warnings.ts'

// This file chooses the buttons of a message.

export type OfferContext = {
  readonly site: Site | undefined
  readonly channel: string
  readonly isRing: boolean
  /** True if the channel has had a ring for the message's problem. */
  readonly hasRung: boolean
  /** True if the message changes or replaces an earlier one. */
  readonly isEdit: boolean
  /** The firing incidents that the message is about, beginning with the one that it links to. */
  readonly incidents: readonly Incident[]
  /** Those of them that must be acknowledged to stop its reminders. */
  readonly leads: readonly Incident[]
  /** The keys of all channels, oldest first. */
  readonly keys: readonly KeyRecord[]
  readonly preview: (remedy: Remedy) => RemedyPreview
}

type RemedyOffer = Remedy & Pick<Offer, 'incidents'>

/** The remedy that fits a message, and what the message has to say about it. */
export type RemedyChoice = { readonly offer: RemedyOffer } & (
  | { readonly isOffered: true; readonly guestName: string; readonly isOnlyGuest: boolean }
  | { readonly isOffered: false; readonly reason?: string }
)

/** Returns at most two offers. */
export function chooseOffers(context: OfferContext): { offers: readonly Offer[]; remedy?: RemedyChoice } {
  const acknowledgement = context.isRing
    ? offerAcknowledgement(context)
    : listKeptOffers(context).findLast(({ order }) => order === 'acknowledge')
  const cancellation = offerCancellation(context)
  const remedy = cancellation === undefined ? chooseRemedy(context) : undefined
  const offers = [acknowledgement, cancellation, remedy?.isOffered ? remedy.offer : undefined]
  return { offers: offers.filter((offer) => offer !== undefined), remedy }
}

/** A later post supersedes the ring, so it takes over its buttons. */
function listKeptOffers({ keys, channel, incidents }: OfferContext): readonly Offer[] {
  return keys
    .filter((key) => key.channel === channel && key.usedMs === undefined)
    .map(({ offer }) => offer)
    .filter((offer) => isAbout(offer, incidents))
}

const isAbout = (offer: Offer, incidents: readonly Incident[]) =>
  incidents.some(({ id }) => offer.incidents.includes(id))

function offerAcknowledgement({ leads }: OfferContext): Offer | undefined {
  return leads.length === 0 ? undefined : { order: 'acknowledge', incidents: leads.map(({ id }) => id) }
}

function offerCancellation({ site, incidents }: OfferContext): Offer | undefined {
  const announcements = incidents.filter((incident) => site !== undefined && isCancellable(site.state, incident))
  if (announcements.length === 0) return undefined
  return { order: 'cancel-restart', incidents: announcements.map(({ id }) => id) }
}

function chooseRemedy(context: OfferContext): RemedyChoice | undefined {
  const { site, isRing, isEdit, preview } = context
  const kept = isRing ? undefined : listKeptOffers(context).findLast((offer) => offer.target !== undefined)
  const offer = kept ?? (isRing || mayGainRemedy(context) ? findRemedy(context) : undefined)
  if (offer === undefined) return undefined
  const previewed = preview(offer)
  // No edit would bring the button back once the obstacle is gone, and its press is checked anyway.
  if (!previewed.isOffered && !(isEdit && offer === kept)) return { ...previewed, offer }
  const { cluster, guest: id } = offer.target
  const guest = site && findAlertGuest(site, { cluster, guest: id })
  return {
    isOffered: true,
    offer: previewed.isOffered ? { ...offer, named: previewed.interruptions } : offer,
    guestName: guest === undefined ? id : formatGuestName(guest),
    isOnlyGuest: listFailedGuests(context).every((failed) => failed.id === id),
  }
}

/** A ring may have had no remedy, as for several guests. A guest that is being repaired passes through other states. */
function mayGainRemedy({ hasRung, keys, incidents }: OfferContext): boolean {
  const used = keys.filter(({ offer, usedMs }) => offer.target !== undefined && usedMs !== undefined)
  return hasRung && !used.some(({ offer }) => isAbout(offer, incidents))
}

/** A remedy that has been tried is not offered again for the same failure. */
function findRemedy(context: OfferContext): RemedyOffer | undefined {
  const { site, incidents, keys } = context
  const failures = incidents.filter(reportsGuestFailure)
  const [lead] = failures
  if (site === undefined || lead === undefined || lead !== incidents[0]) return undefined
  const [guest, ...others] = listFailedGuests(context)
  const facts = findCheckContext(site, lead.labels.cluster)
  if (guest?.configAgeMs === undefined || others.length > 0 || facts === undefined) return undefined
  const order = chooseGuestRemedy(guest, facts, site.state)
  if (order === undefined) return undefined
  const target = { cluster: facts.model.cluster, guest: guest.id, node: guest.node, identity: toIdentity(guest) }
  const offer = { order, target, named: [], incidents: failures.map(({ id }) => id) }
  const wasTried = keys.some((key) => key.usedMs !== undefined && isUsedUpBy(offer, key.offer))
  return wasTried ? undefined : offer
}

function listFailedGuests({ site, incidents }: OfferContext): readonly GuestModel[] {
  if (site === undefined) return []
  return [...new Set(incidents.filter(reportsGuestFailure).flatMap(({ labels }) => listAlertGuests(site, labels)))]
}

function reportsGuestFailure({ source, labels: { alertname } }: Incident): boolean {
  return source === 'own' && findReportedCondition(alertname) !== undefined
}

export function toIdentity(guest: Pick<GuestModel, 'configuredName' | 'uuid' | 'macs' | 'createdS'>): string {
  return JSON.stringify([guest.configuredName, guest.uuid, guest.macs ?? [], guest.createdS])
}
