import { createHash } from 'node:crypto'
import { z } from 'zod'
import {
  acknowledgeRequest,
  channelTestRequest,
  endSilenceRequest,
  MAX_ALERTS,
  silenceRequest,
} from '../../api/alerts.ts'
import { armRequest, disarmRequest } from '../../api/audit.ts'
import { guestOrderRequest } from '../../api/guest-orders.ts'
import type { Preview } from '../../api/page.ts'
import { orderRequestSchema } from '../../api/power.ts'
import { ROUTES, type RouteName } from '../../api/routes.ts'
import { UPDATE_REQUESTS } from '../../api/updates.ts'
import { upsForceRequest } from '../../api/ups.ts'
import { singleLineString } from '../../api/values.ts'
import { disarmWarning, forcedShutdownWarning } from '../../api/words/actions.ts'
import { summaryOf } from '../../core/alerts/incidents/incident.ts'
import { labelsForMatching, matchesAll, parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { asClause, count, durationText, list } from '../../core/phrase.ts'
import { modeOf } from '../../core/state/initial.ts'
import { planRisks } from '../../core/ups/risks.ts'
import { configuredChannels } from '../../ports/alerting.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { DisarmRequest, NodeName } from '../../ports/node-watchdog.ts'
import { type Parsed, parse } from '../answers.ts'
import { abbreviateNames } from '../views/cluster.ts'
import { previewGuestAction } from './guests.ts'
import { type PreviewDetails, previewOrder } from './preview-order.ts'
import { previewUpdate } from './updates.ts'

const rowIdSchema = z.int().min(1)
const nodeNameSchema = singleLineString(255)
const callerSchema = z.string()

/**
 * Actions are validated with the schemas of the real routes, so that a previewed action is not rejected as malformed
 * later.
 */
const actionSchema = z.discriminatedUnion('order', [
  ...orderRequestSchema.options,
  UPDATE_REQUESTS.run.extend({ order: z.literal('plan-update') }),
  UPDATE_REQUESTS.run.extend({ order: z.literal('run-update') }),
  UPDATE_REQUESTS.pause.extend({ order: z.literal('pause-update') }),
  UPDATE_REQUESTS.resume.extend({ order: z.literal('resume-update') }),
  UPDATE_REQUESTS.abort.extend({ order: z.literal('abort-update') }),
  guestOrderRequest.extend({ order: z.enum(['start-guest', 'resume-guest']), name: z.string().optional() }),
  acknowledgeRequest.extend({ order: z.literal('acknowledge'), id: rowIdSchema }),
  silenceRequest.extend({ order: z.literal('silence') }),
  endSilenceRequest.extend({ order: z.literal('end-silence'), id: rowIdSchema }),
  channelTestRequest.extend({ order: z.literal('drill'), by: callerSchema }),
  disarmRequest.extend({ order: z.literal('disarm'), node: nodeNameSchema }),
  armRequest.extend({ order: z.literal('arm'), node: nodeNameSchema }),
  z.strictObject({ order: z.literal('rehearse'), by: callerSchema }),
  upsForceRequest.extend({ order: z.literal('force-shutdown'), by: callerSchema }),
])
type ParsedAction = z.output<typeof actionSchema>

/** Returns the effects and warnings of an `Action`, or a validation error. It changes nothing. */
export async function previewOf(daemon: Daemon, given: object): Promise<Parsed<Preview>> {
  const asked = parse(actionSchema, { ...given, by: 'preview' })
  if (!asked.ok) return asked
  const [route, { facts, against = [], ...foreseen }] = await previewAction(daemon, asked.value)
  const basis = createHash('sha256')
    .update(JSON.stringify([facts, foreseen.refused?.code]))
    .digest('base64url')
  return { ok: true, value: { ...foreseen, against, basis, call: apiRequestFor(route, asked.value) } }
}

function apiRequestFor(route: RouteName, asked: Readonly<Record<string, unknown>>): Preview['call'] {
  const path = ROUTES[route].path.replace(/:(\w+)/, (_, name: string) => encodeURIComponent(String(asked[name])))
  const elsewhere = route === 'orders' ? ['by'] : ['by', 'order', 'id', 'node', 'name']
  return { path, body: Object.fromEntries(Object.entries(asked).filter(([name]) => !elsewhere.includes(name))) }
}

async function previewAction(daemon: Daemon, asked: ParsedAction): Promise<[RouteName, PreviewDetails]> {
  switch (asked.order) {
    case 'acknowledge':
      return ['acknowledge', previewAcknowledge(daemon, asked.id)]
    case 'silence':
      return ['silence', previewSilence(daemon, asked.matchers, asked.forMs)]
    case 'end-silence':
      return ['endSilence', previewEndSilence(daemon, asked.id)]
    case 'drill':
      return ['drill', previewDrill(daemon, asked.channel)]
    case 'disarm':
      return ['disarmNodeWatchdog', await previewDisarm(daemon, asked)]
    case 'arm':
      return ['armNodeWatchdog', previewArm(daemon, asked)]
    case 'plan-update':
      return ['planUpdate', previewUpdate(daemon, asked)]
    case 'run-update':
      return ['runUpdate', previewUpdate(daemon, asked)]
    case 'pause-update':
      return ['pauseUpdate', previewUpdate(daemon, asked)]
    case 'resume-update':
      return ['resumeUpdate', previewUpdate(daemon, asked)]
    case 'abort-update':
      return ['abortUpdate', previewUpdate(daemon, asked)]
    case 'start-guest':
      return ['startGuest', await previewGuestAction(daemon, asked)]
    case 'resume-guest':
      return ['resumeGuest', await previewGuestAction(daemon, asked)]
    case 'rehearse':
      return ['rehearseUps', previewRehearsal(daemon)]
    case 'force-shutdown':
      return ['upsForce', previewForcedShutdown(daemon, asked.ups)]
    default:
      return ['orders', previewOrder(daemon, asked)]
  }
}

function refusedPreview(code: string, sentence: string): PreviewDetails {
  return { will: [], refused: { code, sentence } }
}

function previewAcknowledge({ alerting }: Daemon, alert: number): PreviewDetails {
  const incident = alerting?.show(alert)?.incident
  if (incident === undefined) return refusedPreview('unknown-alert', `There is no alert ${alert}.`)
  const what = asClause(summaryOf(incident))
  if (incident.status !== 'firing') return refusedPreview('not-firing', `“${what}” has already been resolved.`)
  if (incident.acknowledged !== undefined) {
    return refusedPreview('already-acknowledged', `${incident.acknowledged.by} has already acknowledged “${what}”.`)
  }
  return {
    will: [
      `There will be no more reminders or escalations for “${what}”.`,
      'The alert will stay on this page until it is resolved.',
    ],
  }
}

function previewSilence({ alerting }: Daemon, texts: readonly string[], forMs: number): PreviewDetails {
  const parsed = texts.map(parseMatcher)
  const wrong = parsed.find((each) => !each.ok)
  if (wrong !== undefined) return refusedPreview('invalid-matcher', wrong.sentence)
  const matchers = parsed.flatMap((each) => (each.ok ? [each.matcher] : []))
  const firing = alerting?.list({ status: 'firing', limit: MAX_ALERTS }) ?? []
  const muted = firing.filter((incident) => matchesAll(matchers, labelsForMatching(incident)))
  const atLeast = firing.length === MAX_ALERTS ? 'at least ' : ''
  const which = muted.length === 0 ? '' : `: ${abbreviateNames(muted.map((incident) => asClause(summaryOf(incident))))}`
  return {
    will: [
      `For ${durationText(forMs)}, no notifications will be sent for alerts that match ${texts.join(' and ')}.`,
      `This silences ${atLeast}${count(muted.length, 'firing alert')}${which}.`,
      'A silence does not prevent power cycles.',
    ],
    facts: muted.map((incident) => incident.id),
  }
}

function previewEndSilence({ alerting }: Daemon, number: number): PreviewDetails {
  const found = alerting?.silences().find((each) => each.id === number)
  if (found === undefined) return refusedPreview('unknown-silence', `There is no silence ${number}, or it has expired.`)
  const which = `The silence for ${found.matchers.join(' and ')} (created by ${found.by})`
  return { will: [`${which} will end. You will be notified of matching alerts that are still firing.`] }
}

function previewDrill({ alerting }: Daemon, only: string | undefined): PreviewDetails {
  const all = alerting === undefined ? [] : configuredChannels(alerting.status()).map(({ channel }) => channel)
  if (all.length === 0) return refusedPreview('no-channel', 'No notification channel is configured.')
  if (only !== undefined && !all.includes(only)) {
    return refusedPreview('no-channel', `There is no channel named ${only}. Configured: ${list(all)}.`)
  }
  return {
    will: [
      `A test alert will be sent through ${only ?? 'every channel'}, and the watchdog will check that it arrives.`,
      'Everyone who reads these notifications will see it, marked as a test.',
    ],
  }
}

async function previewDisarm(daemon: Daemon, request: DisarmRequest): Promise<PreviewDetails> {
  const watchdogs = daemon.nodeWatchdogs?.()
  if (watchdogs === undefined) return refusedPreview('no-such-node', 'No Proxmox cluster is configured.')
  const { forMs } = request
  const why = await watchdogs.whyNotDisarm(request)
  return {
    will: [
      `The watchdog of ${request.node} will be disarmed ${forMs === undefined ? 'permanently' : `for ${durationText(forMs)}, and then armed again`}.`,
    ],
    against: [disarmWarning(request.node, forMs === undefined)],
    refused: why && { code: why.code, sentence: why.sentence },
    typeToConfirm: request.node,
  }
}

function previewArm(daemon: Daemon, name: NodeName): PreviewDetails {
  const work = daemon.nodeWatchdogs?.()?.work(name)
  if (work === undefined)
    return refusedPreview('no-such-node', `The name ${name.node} does not match exactly one Proxmox node.`)
  const { row } = work
  return {
    will: [
      `The watchdog of ${name.node} will be armed again. If HA is in use, the node will reset itself if it loses quorum.`,
    ],
    against:
      row?.goal === 'disarmed' ? [`It was disarmed by ${row.by}${row.reason ? `: ${asClause(row.reason)}` : ''}.`] : [],
    facts: row?.madeAt,
  }
}

function previewRehearsal(daemon: Daemon): PreviewDetails {
  if (daemon.state().policy.ups === undefined) return refusedPreview('not-found', 'No UPS is configured.')
  return {
    will: [
      'The watchdog will check that it can reach every UPS, node and power device in the plan. Nothing will be shut down.',
    ],
  }
}

function previewForcedShutdown(daemon: Daemon, unit: string): PreviewDetails {
  const state = daemon.state()
  const { ups } = state.policy
  if (ups?.units.some(({ name }) => name === unit) !== true)
    return refusedPreview('not-found', `There is no UPS named ${unit}.`)
  const hosts = ups.hosts.filter(({ units }) => units.includes(unit)).map(({ host }) => host)
  const mode = modeOf(state)
  return {
    will: [forcedShutdownWarning(unit), ...(hosts.length === 0 ? [] : [`This UPS powers ${abbreviateNames(hosts)}.`])],
    against: [
      'The shutdown cannot be stopped once it has begun.',
      ...(mode === 'act'
        ? []
        : [
            'In dry-run mode the watchdog will not shut anything down, but the forced shutdown command will still be sent to the UPS. Running hosts may lose power.',
          ]),
      ...planRisks(state, ups).flatMap(({ grave, sentence }) => (grave ? [sentence] : [])),
    ],
    typeToConfirm: unit,
    facts: [hosts, mode],
  }
}
