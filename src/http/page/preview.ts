import { createHash } from 'node:crypto'
import { z } from 'zod'
import {
  acknowledgeRequest,
  drillRequest,
  endSilenceRequest,
  problemSilenceRequest,
  silenceRequest,
  unacknowledgeRequest,
} from '../../api/alerts.ts'
import { applicationChoiceRequest, restartConsentRequest } from '../../api/applications.ts'
import { armRequest, disarmRequest } from '../../api/audit.ts'
import { guestOrderRequest } from '../../api/guest-orders.ts'
import type { ActionPreview } from '../../api/page.ts'
import { orderRequestSchema } from '../../api/power.ts'
import { riskIdSchema } from '../../api/risks.ts'
import { ROUTES, type RouteName } from '../../api/routes.ts'
import { formatDisarmWarning, formatForcedShutdownWarning } from '../../api/text/actions.ts'
import { drainRequest, UPDATE_REQUEST_SCHEMAS } from '../../api/updates.ts'
import { forcedShutdownRequest } from '../../api/ups.ts'
import { singleLineString } from '../../api/values.ts'
import { formatDurationText, formatList, stripFinalPeriod } from '../../core/format.ts'
import { formatNameList } from '../../core/problems/format.ts'
import { isPlanObstacle } from '../../core/risk-catalog/outputs.ts'
import { describeRisk } from '../../core/risk-catalog/risk.ts'
import { buildAcceptance } from '../../core/risks/acceptance.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import { listPlanRisks } from '../../core/ups/risks.ts'
import { configuredChannels } from '../../ports/alerting.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { DisarmRequest, NodeSelector } from '../../ports/node-watchdog.ts'
import { type InputValidationResult, validateInput } from '../responses.ts'
import { previewAcknowledge, previewUnacknowledge } from './acknowledging.ts'
import { previewApplicationChoice, previewRestart, previewRestartConsents } from './applications.ts'
import { previewMute } from './guest-muting.ts'
import { findGuests, previewGuestAction, previewReset } from './guests.ts'
import { type PreviewDetails, previewOrder, refusedPreview } from './preview-order.ts'
import { previewPostponement } from './preview-postponement.ts'
import { previewEndSilence, previewIgnore, previewProblemSilence, previewSilence } from './silencing.ts'
import { previewUpdate } from './updates.ts'

const rowIdSchema = z.int().min(1)
const nodeNameSchema = singleLineString(255)
const callerSchema = z.string()

/**
 * Validates an action for a preview. It reuses the schemas of the routes that execute actions, so previews and real
 * requests accept the same input.
 */
const actionSchema = z.discriminatedUnion('order', [
  ...orderRequestSchema.options,
  UPDATE_REQUEST_SCHEMAS.run.extend({ order: z.literal('plan-update') }),
  UPDATE_REQUEST_SCHEMAS.run.extend({ order: z.literal('run-update') }),
  UPDATE_REQUEST_SCHEMAS.pause.extend({ order: z.literal('pause-update') }),
  UPDATE_REQUEST_SCHEMAS.resume.extend({ order: z.literal('resume-update') }),
  UPDATE_REQUEST_SCHEMAS.abort.extend({ order: z.literal('abort-update') }),
  drainRequest.omit({ forMs: true }).extend({ order: z.literal('drain') }),
  guestOrderRequest.extend({
    order: z.enum(['start-guest', 'resume-guest', 'reset-guest']),
    name: z.string().optional(),
  }),
  guestOrderRequest.extend({ order: z.literal('restart-guest'), name: z.string().optional() }),
  acknowledgeRequest.extend({ order: z.literal('acknowledge'), id: rowIdSchema }),
  acknowledgeRequest.extend({ order: z.literal('cancel-restart'), id: rowIdSchema, name: z.string().optional() }),
  unacknowledgeRequest.extend({ order: z.literal('unacknowledge'), id: rowIdSchema }),
  applicationChoiceRequest.extend({ order: z.literal('choose-application'), name: z.string().optional() }),
  z.strictObject({ order: z.literal('confirm-applications'), by: callerSchema }),
  restartConsentRequest.extend({ order: z.literal('allow-restarts') }),
  silenceRequest.extend({ order: z.literal('silence') }),
  problemSilenceRequest.extend({ order: z.literal('silence-problem'), id: rowIdSchema }),
  silenceRequest.extend({ order: z.literal('mute-guest'), id: singleLineString(512), name: z.string().optional() }),
  acknowledgeRequest.extend({
    order: z.literal('ignore'),
    id: rowIdSchema.or(riskIdSchema),
    name: z.string().optional(),
  }),
  endSilenceRequest.extend({ order: z.enum(['end-silence', 'unignore', 'unmute']), id: rowIdSchema }),
  drillRequest.extend({ order: z.literal('drill'), by: callerSchema }),
  disarmRequest.extend({ order: z.literal('disarm'), node: nodeNameSchema }),
  armRequest.extend({ order: z.literal('arm'), node: nodeNameSchema }),
  z.strictObject({ order: z.literal('rehearse'), by: callerSchema }),
  forcedShutdownRequest.extend({ order: z.literal('force-shutdown'), by: callerSchema }),
])
type ParsedAction = z.output<typeof actionSchema>

/** Returns the effects and warnings of an `Action`, or a validation error. It changes nothing. */
export async function buildPreview(daemon: Daemon, input: object): Promise<InputValidationResult<ActionPreview>> {
  const parsed = validateInput(actionSchema, { ...input, by: 'preview' })
  if (!parsed.ok) return parsed
  const [route, { facts, against = [], ...details }] = await previewAction(daemon, parsed.value)
  const basis = createHash('sha256')
    .update(JSON.stringify([facts, details.refused?.code]))
    .digest('base64url')
  return { ok: true, value: { ...details, against, basis, call: buildApiRequest(route, parsed.value) } }
}

function buildApiRequest(route: RouteName, action: Readonly<Record<string, unknown>>): ActionPreview['call'] {
  const path = ROUTES[route].path.replace(/:(\w+)/, (_, name: string) => encodeURIComponent(String(action[name])))
  const omittedFields = route === 'orders' ? ['by'] : ['by', 'order', 'id', 'node', 'name']
  return { path, body: Object.fromEntries(Object.entries(action).filter(([name]) => !omittedFields.includes(name))) }
}

async function previewAction(daemon: Daemon, action: ParsedAction): Promise<[RouteName, PreviewDetails]> {
  switch (action.order) {
    case 'acknowledge':
    case 'cancel-restart':
      return ['acknowledge', previewAcknowledge(daemon, action.id)]
    case 'unacknowledge':
      return ['unacknowledge', previewUnacknowledge(daemon, action.id)]
    case 'silence':
      return ['silence', previewSilence(daemon, action.matchers, action.forMs)]
    case 'silence-problem':
      return ['silenceProblem', previewProblemSilence(daemon, action.id, action.forMs)]
    case 'mute-guest': {
      const [found] = findGuests(daemon, action.id)
      if (found === undefined) return ['silence', refusedPreview('not-found', `There is no guest ${action.id}.`)]
      return ['silence', previewMute(daemon, found, action)]
    }
    case 'ignore':
      return [
        'ignore',
        typeof action.id === 'string' ? previewAcceptance(daemon, action.id) : previewIgnore(daemon, action.id),
      ]
    case 'unignore':
    case 'unmute':
    case 'end-silence':
      return ['endSilence', previewEndSilence(daemon, action.id)]
    case 'drill':
      return ['drill', previewDrill(daemon, action.channel)]
    case 'disarm':
      return ['disarmNodeWatchdog', await previewDisarm(daemon, action)]
    case 'arm':
      return ['armNodeWatchdog', previewArm(daemon, action)]
    case 'plan-update':
      return ['planUpdate', previewUpdate(daemon, action)]
    case 'run-update':
      return ['runUpdate', previewUpdate(daemon, action)]
    case 'pause-update':
      return ['pauseUpdate', previewUpdate(daemon, action)]
    case 'resume-update':
      return ['resumeUpdate', previewUpdate(daemon, action)]
    case 'abort-update':
      return ['abortUpdate', previewUpdate(daemon, action)]
    case 'drain':
      return ['drainHost', previewUpdate(daemon, action)]
    case 'start-guest':
      return ['startGuest', await previewGuestAction(daemon, action)]
    case 'resume-guest':
      return ['resumeGuest', await previewGuestAction(daemon, action)]
    case 'reset-guest':
      return ['resetGuest', await previewReset(daemon, action)]
    case 'restart-guest':
      return ['restartGuest', await previewRestart(daemon, action)]
    case 'choose-application':
      return ['chooseApplication', await previewApplicationChoice(daemon, action)]
    case 'confirm-applications':
      return [
        'confirmApplications',
        {
          will: [
            'Each application will ring if it fails, unless it is down already or you have chosen that it only warns.',
          ],
        },
      ]
    case 'allow-restarts':
      return ['allowRestarts', previewRestartConsents(daemon, action.guests)]
    case 'postpone':
      return ['orders', await previewPostponement(daemon, action)]
    case 'rehearse':
      return ['rehearseUps', previewPowerPlanCheck(daemon)]
    case 'force-shutdown':
      return ['upsForce', previewForcedShutdown(daemon, action.ups)]
    default:
      return ['orders', previewOrder(daemon, action)]
  }
}

function previewAcceptance(daemon: Daemon, riskId: string): PreviewDetails {
  const built = buildAcceptance(riskId, daemon.knownRisks?.() ?? [], daemon.alerting?.silences() ?? [])
  if (!built.ok) return refusedPreview(built.code, built.sentence)
  return {
    will: [
      built.risk.sentence,
      'This risk will leave the list until it concerns another host or guest, or until you undo this under Alerts.',
      'The watchdog will act exactly as before.',
    ],
    facts: built.risk.subjects,
  }
}

function previewDrill({ alerting }: Daemon, channelName: string | undefined): PreviewDetails {
  const channelNames = alerting === undefined ? [] : configuredChannels(alerting.status()).map(({ channel }) => channel)
  if (channelNames.length === 0) return refusedPreview('no-channel', 'No notification channel is configured.')
  if (channelName !== undefined && !channelNames.includes(channelName)) {
    return refusedPreview(
      'no-channel',
      `There is no channel named ${channelName}. Configured: ${formatList(channelNames)}.`,
    )
  }
  return {
    will: [
      `A test alert will be sent through ${channelName ?? 'every channel'}, and the watchdog will check that it arrives.`,
      'All recipients will see the alert, marked as a test.',
    ],
  }
}

async function previewDisarm(daemon: Daemon, request: DisarmRequest): Promise<PreviewDetails> {
  const watchdogs = daemon.nodeWatchdogs?.()
  if (watchdogs === undefined) return refusedPreview('no-such-node', 'No Proxmox cluster is configured.')
  const { forMs } = request
  const refusal = await watchdogs.findDisarmBlocker(request)
  return {
    will: [
      `The node watchdog on ${request.node} will be disarmed ${forMs === undefined ? 'permanently' : `for ${formatDurationText(forMs)} and then re-armed`}.`,
    ],
    against: [formatDisarmWarning(request.node, forMs === undefined)],
    refused: refusal && { code: refusal.code, sentence: refusal.sentence },
    typeToConfirm: request.node,
  }
}

function previewArm(daemon: Daemon, name: NodeSelector): PreviewDetails {
  const progress = daemon.nodeWatchdogs?.()?.getProgress(name)
  if (progress === undefined)
    return refusedPreview('no-such-node', `The Proxmox node name ${name.node} is unknown or ambiguous.`)
  const { row } = progress
  return {
    will: [
      `The node watchdog on ${name.node} will be re-armed. While HA is in use, the node will reset itself if it loses quorum.`,
    ],
    against:
      row?.goal === 'disarmed'
        ? [`The node watchdog was disarmed by ${row.by}${row.reason ? `: ${stripFinalPeriod(row.reason)}` : ''}.`]
        : [],
    facts: row?.madeAt,
  }
}

function previewPowerPlanCheck(daemon: Daemon): PreviewDetails {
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
  const mode = getEffectiveMode(state)
  return {
    will: [
      formatForcedShutdownWarning(unit),
      ...(hosts.length === 0 ? [] : [`This UPS powers ${formatNameList(hosts)}.`]),
    ],
    against: [
      'The shutdown cannot be stopped once it has begun.',
      ...(mode === 'act'
        ? []
        : [
            'In dry-run mode the watchdog will not shut anything down, but the forced shutdown command will still be sent to the UPS. Running hosts may lose power.',
          ]),
      ...listPlanRisks(state, ups).filter(isPlanObstacle).map(describeRisk),
    ],
    typeToConfirm: unit,
    facts: [hosts, mode],
  }
}
