import type { ApplicationChoiceRequest, ApplicationView, GuestApplicationsView } from '../../api/applications.ts'
import type { AlertRow, RestartAction } from '../../api/page.ts'
import { formatDownAfter } from '../../api/text/down-after.ts'
import { isApplicationAlert } from '../../core/alert-catalog/guest-conditions.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { isLetRing } from '../../core/assessment/assess.ts'
import { indexGuestsById } from '../../core/cluster/guest-state.ts'
import { capitalize, formatGuestName, stripFinalPeriod } from '../../core/format.ts'
import { withName } from '../../core/guests/applications/names.ts'
import { formatApplication, toApplication } from '../../core/guests/applications/ports.ts'
import { DNS_RESTART_RULE, describeEssentialDns } from '../../core/guests/applications/wording.ts'
import { chooseGuestRemedy, isCancellable } from '../../core/guests/remedies.ts'
import type { Application, ApplicationReply } from '../../core/state/features/applications.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import type { State } from '../../core/state/types.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { GuestOrderRequest } from '../../ports/guest-orders.ts'
import { buildApplicationsView } from '../views/applications.ts'
import { findClusterByName, getCheckContext } from '../views/cluster-models.ts'
import { predictAfterChoice } from './application-rows.ts'
import { previewDownAfter } from './down-after.ts'
import { findGuests } from './guests.ts'
import type { PreviewDetails } from './preview-order.ts'

// This file offers and previews the page's actions on applications.

function findRecord(state: State, { source, labels }: Incident) {
  const isOwn = source === 'own' && isApplicationAlert(labels.alertname)
  return isOwn ? state.guestApplications[`${labels.cluster}/${labels.guest}`] : undefined
}

/** Offers to stop watching an application that may have been removed, or to cancel an announced restart. */
export function findApplicationRemedy(daemon: Daemon, incident: Incident): AlertRow['remedy'] {
  const { alertname, cluster = '', guest = '', application: id } = incident.labels
  const state = daemon.state()
  const record = findRecord(state, incident)
  if (isAlert(alertname, 'PveApplicationRestart')) {
    const isPending = isCancellable(state, incident)
    return isPending ? { order: 'cancel-restart', id: incident.id, name: nameGuest(daemon, incident) } : undefined
  }
  const application = record?.applications.find((each) => each.id === id && !each.isIgnored)
  if (record === undefined || application === undefined || isLetRing(application)) return undefined
  const name = `${formatApplication(withName(record, application))} in ${nameGuest(daemon, incident)}`
  return { order: 'choose-application', cluster, guest, name, choice: { do: 'stop-watching', id: application.id } }
}

function nameGuest(daemon: Daemon, { labels }: Incident): string {
  const [found] = findGuests(daemon, `${labels.cluster}/${labels.guest}`)
  return found === undefined ? `guest ${labels.vmid}` : formatGuestName(found.guest)
}

export function findRestartOffer(daemon: Daemon, incident: Incident): RestartAction | undefined {
  const { cluster = '', guest: id = '' } = incident.labels
  if (findRecord(daemon.state(), incident) === undefined) return undefined
  const model = findClusterByName(daemon, cluster)?.model
  const guest = model && indexGuestsById(model.guests).get(id)
  if (!guest || chooseGuestRemedy(guest, getCheckContext(model), daemon.state()) !== 'restart') return undefined
  return { order: 'restart-guest', cluster, guest: id, name: formatGuestName(guest) }
}

export async function previewRestart(daemon: Daemon, request: GuestOrderRequest): Promise<PreviewDetails> {
  const key = `${request.cluster}/${request.guest}`
  const { hold, warnings } = (await daemon.applicationChoices?.()?.previewRestart(request)) ?? {}
  const guest = findGuests(daemon, key)[0]?.guest
  if (guest === undefined || warnings === undefined) return refuseUnknownGuest(request)
  const isAnnounced = daemon.state().guestApplications[key]?.restart?.stage === 'announced'
  const name = formatGuestName(guest)
  return {
    will: [
      `${name} will be rebooted cleanly on ${guest.node}${isAnnounced ? ' now, instead of at the announced time' : ''}.`,
      'Its applications will have ten minutes to come back.',
    ],
    against: warnings,
    refused: hold && { code: hold.code, sentence: `${name} cannot be restarted now. ${hold.sentence}` },
    facts: [name, guest.node, warnings],
  }
}

/** Says what acknowledging an alert does to the restart of its guest. */
export function previewRestartCancellation(state: State, incident: Incident): PreviewDetails {
  const stage = findRecord(state, incident)?.restart?.stage
  return {
    will: stage === 'announced' ? ['The announced restart of the guest will be cancelled for this outage.'] : [],
    against: stage === 'sent' ? ['The guest is already being restarted. It is too late to cancel that.'] : [],
    facts: stage,
  }
}

export async function previewApplicationChoice(
  daemon: Daemon,
  request: ApplicationChoiceRequest,
): Promise<PreviewDetails> {
  const preview = await previewOwnEffect(daemon, request)
  const { sideEffects = [] } = daemon.applicationChoices?.()?.previewChoice(request, request.choice) ?? {}
  return { ...preview, will: [...preview.will, ...sideEffects] }
}

async function previewOwnEffect(daemon: Daemon, request: ApplicationChoiceRequest): Promise<PreviewDetails> {
  const { choice } = request
  const view = findView(daemon, request)
  if (view === undefined) return refuseUnknownGuest(request)
  if (choice.do === 'allow-restart') {
    if (choice.isAllowed) return previewRestartConsent(daemon, view.title, [view])
    return { will: [`${view.title} will no longer be restarted when its applications are down.`] }
  }
  if (choice.do === 'add') {
    const reply = await daemon.applicationChoices?.()?.tryCheck(request, choice)
    const added = withName({}, toApplication(choice))
    return previewAddition(view, added, describeFailure(daemon, request, added.id), reply)
  }
  const application = view.applications.find(({ id }) => id === choice.id)
  if (application === undefined)
    return { will: [], refused: { code: 'not-found', sentence: `${view.title} has no such application.` } }
  const subject = `${application.title} in ${view.title}`
  const outlook = describeFailure(daemon, request, application.id)
  switch (choice.do) {
    case 'confirm':
    case 'watch':
      return { will: [`The watchdog will watch ${subject}.`, ...outlook] }
    case 'unconfirm':
      return previewUndoneConfirmation(subject, application, outlook)
    case 'rename':
      return { will: [`The watchdog will rename ${subject}.`] }
    case 'delete':
      return previewDeletion(subject, application, outlook)
    case 'stop-watching':
      return {
        will: [`The watchdog will neither probe nor report ${subject}, until you undo this on the guest’s screen.`],
      }
    case 'set-down-after':
      return previewDownAfter(subject, application, choice.downAfterMs)
    case 'mark-essential': {
      const effect = choice.isEssential ? 'will be enough' : 'will no longer be enough'
      return {
        will: [`A failure of ${subject} ${effect} to restart the guest, if restarts are allowed.`, ...outlook],
      }
    }
  }
}

/** Says what the failure of an application would lead to after a choice. It says nothing if that is not watched then. */
function describeFailure(daemon: Daemon, { cluster, guest, choice }: ApplicationChoiceRequest, id: string): string[] {
  const [found] = findGuests(daemon, `${cluster}/${guest}`)
  const outlook = found && predictAfterChoice(daemon, found, choice, id)
  return outlook
    ? [`It is down once it has failed for ${formatDownAfter(outlook.downAfterMs)}. ${outlook.sentence}`]
    : []
}

/** A check that fails can be stored all the same, because its application may only be off for now. */
function previewAddition(
  view: GuestApplicationsView,
  application: Application,
  outlook: readonly string[],
  reply?: ApplicationReply,
): PreviewDetails {
  const { outcome = 'unknown', detail = '' } = reply ?? {}
  const reason = stripFinalPeriod(detail)
  const will = [
    `The watchdog will probe ${formatApplication(application)} in ${view.title} about once a minute.`,
    ...outlook,
  ]
  const against = view.applications
    .filter(({ id, state }) => id === application.id && state !== 'learning' && state !== 'ignored')
    .map(({ title }) => `This replaces the present check of ${title}, and your choices for it.`)
  if (outcome === 'answered') return { will: [`The check works: ${reason}.`, ...will], against, facts: outcome }
  const warning =
    outcome === 'failed'
      ? `The check fails now: ${reason}. Correct it, or add it all the same if the application will start soon.`
      : `The check could not be tried. ${capitalize(reason)}.`
  return { will, against: [warning, ...against], facts: outcome }
}

function previewUndoneConfirmation(
  subject: string,
  { state }: ApplicationView,
  outlook: readonly string[],
): PreviewDetails {
  return {
    will: [`A failure of ${subject} will not ring.`, ...outlook],
    against: state === 'down' ? ['Its open alert stays as it is, until it responds or you stop watching it.'] : [],
  }
}

/** There is an outlook only if the check that the added one has replaced is watched again. */
function previewDeletion(subject: string, { state }: ApplicationView, outlook: readonly string[]): PreviewDetails {
  const sequel =
    outlook.length > 0 ? 'The check that it has replaced will return.' : 'On a common web port, it may be found again.'
  return {
    will: [
      `The watchdog will forget ${subject}. ${sequel}`,
      ...outlook,
      ...(state === 'down'
        ? ['Its alert will end, and a restart that was announced only for it will be called off.']
        : []),
    ],
  }
}

export function previewRestartConsents(daemon: Daemon, guests: readonly GuestOrderRequest[]): PreviewDetails {
  const views = guests.flatMap((request) => findView(daemon, request) ?? [])
  return previewRestartConsent(daemon, 'Each guest that you tick', views)
}

function previewRestartConsent(
  daemon: Daemon,
  subject: string,
  views: readonly GuestApplicationsView[],
): PreviewDetails {
  const state = daemon.state()
  const hasOciContainer = views.some(
    ({ cluster, guest }) => findGuests(daemon, `${cluster}/${guest}`)[0]?.guest.isApplication,
  )
  return {
    will: [
      `${subject} will be rebooted cleanly if all its watched applications are down, or an essential one is.`,
      'You will be warned five minutes ahead, also in quiet hours. Acknowledging that warning cancels the restart.',
      'It will be restarted once for each outage, and at most three times a day.',
      ...(hasOciContainer
        ? ['An OCI container whose program has ended will be started again, without a warning.']
        : []),
      ...(views.some(({ applications }) => applications.some(({ protocol }) => protocol === 'dns'))
        ? [DNS_RESTART_RULE]
        : []),
      ...views.flatMap(({ title, restart }) => (restart.marksDnsEssential ? describeEssentialDns(title) : [])),
    ],
    against: [
      ...views.flatMap(({ title, restart: { hold } }) =>
        hold ? `${title} would not be restarted now. ${hold.sentence}` : [],
      ),
      ...(getEffectiveMode(state) === 'act' ? [] : ['Nothing is restarted in dry-run mode.']),
    ],
    facts: views.map(({ title, restart }) => [title, restart.hold?.code, restart.marksDnsEssential]),
  }
}

function findView(daemon: Daemon, { cluster, guest }: GuestOrderRequest): GuestApplicationsView | undefined {
  const [found] = findGuests(daemon, `${cluster}/${guest}`)
  return found && buildApplicationsView(found.model, found.guest)
}

function refuseUnknownGuest({ guest }: GuestOrderRequest): PreviewDetails {
  return { will: [], refused: { code: 'not-found', sentence: `There is no guest ${guest}.` } }
}
