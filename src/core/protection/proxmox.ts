import type { ActionPurpose } from '../actions/holds.ts'
import { FEATURES, oldestMajorVersion } from '../audit/access/features.ts'
import { hasPrivilegesOnGuest } from '../audit/access/privileges.ts'
import type { ClusterContext } from '../checks/frame/check.ts'
import { countApplications, type GuestReport, listGuestReports } from '../checks/guests/application-results.ts'
import { listProtectedDaemons, STARTABLE_DAEMONS } from '../cluster/daemons.ts'
import { getGrantedPrivileges } from '../cluster/granted-privileges.ts'
import { findLoss } from '../cluster/guest-runs.ts'
import { isManagedByHa } from '../cluster/guest-state.ts'
import type { ClusterModel, GuestModel, NodeModel } from '../cluster/model-types.ts'
import { getDependencies, isWatchdogGuest } from '../dependencies/queries.ts'
import { formatCount, formatGuestName, formatList } from '../format.ts'
import { isExcludedFromRecovery } from '../guests/recover.ts'
import { predictRepair } from '../guests/repair-outlook.ts'
import { nodeToHostName } from '../state/node-hosts.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import {
  addRepair,
  type Coverage,
  findHoldGap,
  type ProtectionInputs,
  type Subject,
  summarizeCoverage,
  UNREAD,
} from './coverage.ts'

const NO_PROXMOX: Coverage = { state: 'off', sentence: 'Proxmox is not connected.', command: 'setup proxmox' }
const API_DAEMONS = 'pveproxy and the other API services'

export function assessGuests(inputs: ProtectionInputs): Coverage {
  if (inputs.clusters.length === 0) return NO_PROXMOX
  const starts = assessGuestStarts(inputs)
  const gaps = inputs.clusters.flatMap((context) => listResetGaps(inputs, context))
  if (gaps.includes(undefined)) return addRepair(starts, 'Hung VMs are reset.')
  const gap = gaps.find((each) => each !== NO_AGENT && each !== EXEMPT) ?? gaps[0]
  return gap === undefined ? starts : { ...starts, omission: { sentence: gap.sentence, command: gap.command } }
}

function assessGuestStarts(inputs: ProtectionInputs): Coverage {
  if (!inputs.state.policy.guests?.restart) {
    const usesHa = inputs.clusters.some(({ model }) => model.guests.some(isManagedByHa))
    const sentence = `Only guests with "Start at boot"${usesHa ? ' or HA' : ''} return after a crash.`
    return { state: 'off', sentence, command: 'setup proxmox --restart-guests' }
  }
  const guests = listSubjects(inputs, (context) => listGuests(inputs, context))
  return summarizeCoverage(guests, 'guest', 'restarted after a failure')
}

/** Lists the guests that should be running, other than the watchdog's own. */
function listGuests(inputs: ProtectionInputs, context: ClusterContext): Subject[] {
  const { model, evidence } = context
  const { readiness } = evidence
  // Finding the host of every guest is slow, so the holds are looked up once for each node instead.
  const outlookInputs = readiness && { state: inputs.state, model, readiness, getHoldTarget: () => ({}) }
  const dependencies = getDependencies(inputs.state)
  const { own = [], others = [] } = Object.groupBy(model.guests, ({ id }) =>
    isWatchdogGuest(dependencies, model.cluster, id) ? 'own' : 'others',
  )
  const unattendedNode = own.find((guest) => guest.onboot === false && !isManagedByHa(guest))?.node
  const stayingDown = new Set(
    inputs.risks.flatMap(({ code, subjects }) => (code === 'guest-stays-down' ? subjects : [])),
  )
  const holdGaps = mapHoldGaps(inputs, context, 'guest-repair')

  const findGap = (guest: GuestModel): Coverage | undefined => {
    if (isExcludedFromRecovery(guest)) return { state: 'off', sentence: 'Every guest is exempted by a tag.' }
    const gap = findPrivilegeGap(context, 'VM.PowerMgmt', `/vms/${guest.vmid}`) ?? holdGaps.get(guest.node)
    if (gap !== undefined) return gap
    if (guest.node === unattendedNode && !guest.onboot && !isManagedByHa(guest))
      return { state: 'blocked', sentence: 'The watchdog’s own guest has no "Start at boot".' }
    if (outlookInputs === undefined) return UNREAD
    // The forecast for a crash of the node is expensive, and the risks already have its result.
    const { kind, reason = 'No guest would be started after a crash.' } = predictRepair(outlookInputs, guest, 'oom')
    const isExpected = kind === 'expected' && !stayingDown.has(formatGuestName(guest))
    return isExpected ? undefined : { state: 'blocked', sentence: reason }
  }
  return others
    .filter((guest) => !guest.template && (guest.running || findLoss(evidence.guestRuns, guest) !== undefined))
    .map((guest) => ({ name: guest.name, gap: findGap(guest) }))
}

const NOT_RESET = 'The watchdog does not reset hung VMs.'
const RESET_OFF: Coverage = {
  state: 'off',
  sentence: `${NOT_RESET} You can turn that on, but a reset loses the VM’s unsaved data.`,
  command: 'setup proxmox --reset-hung-vms',
}
const NO_AGENT: Coverage = { state: 'off', sentence: `${NOT_RESET} It needs the QEMU guest agent to notice a hang.` }
const EXEMPT: Coverage = { state: 'off', sentence: `${NOT_RESET} They are exempted by a tag.` }

/** Says for each running VM why it would not be reset if it hung. The entry is undefined for a VM that would be. */
function listResetGaps(inputs: ProtectionInputs, context: ClusterContext): (Coverage | undefined)[] {
  const { optionalFeatures, privileges } = context.evidence
  const { cluster, nodes, guests, trusted } = context.model
  if (!trusted || privileges === undefined) return []
  const major = oldestMajorVersion(nodes.map(({ version }) => version))
  const holdGaps = mapHoldGaps(inputs, context, 'guest-recovery')
  const findGap = (guest: GuestModel): Coverage | undefined => {
    if (!optionalFeatures?.includes(FEATURES['guest-recover'])) return RESET_OFF
    if (isExcludedFromRecovery(guest)) return EXEMPT
    if (!guest.agent) return NO_AGENT
    if (!hasPrivilegesOnGuest('guest-recover', guest.vmid, privileges, major)) {
      const sentence = 'Hung VMs cannot be reset, because the API token lacks a privilege.'
      return { state: 'blocked', sentence, command: 'proxmox check' }
    }
    const gap = holdGaps.get(guest.node)
    if (gap?.state === 'dry-run') return { state: 'dry-run', sentence: 'Hung VMs would be reset.' }
    return gap && { ...gap, sentence: `Hung VMs are not reset now. ${gap.sentence}` }
  }
  return guests
    .filter(
      ({ id, type, running }) =>
        type === 'qemu' && running && !isWatchdogGuest(getDependencies(inputs.state), cluster, id),
    )
    .map(findGap)
}

export function assessApplications(inputs: ProtectionInputs): Coverage {
  const { clusters } = inputs
  if (clusters.length === 0) return NO_PROXMOX
  if (!clusters.some(({ model }) => model.trusted)) return UNREAD
  const isDiscoveryOff =
    !clusters.some(({ evidence }) => evidence.applications?.isInUse()) ||
    clusters.some((context) => listGuestReports(context).some(({ notWatched }) => notWatched?.code === 'off'))
  const command = isDiscoveryOff ? 'setup proxmox --watch-applications' : undefined
  const { watched = 0 } = countApplications(clusters) ?? {}
  if (watched === 0 && isDiscoveryOff) return { state: 'off', sentence: 'A dead application goes unnoticed.', command }
  if (watched === 0 && clusters.some(({ evidence }) => evidence.applications?.firstScan.getProgress()))
    return { state: 'unknown', sentence: 'The watchdog is looking for them.' }
  if (watched === 0) return { state: 'unknown', sentence: 'None is watched yet. The Applications tab says why.' }

  const summary = `${formatCount(watched, 'application is', 'applications are')} watched.`
  const guests = clusters.flatMap((context) => listRestartableGuests(inputs, context))
  if (guests.length === 0)
    return { state: 'watched', sentence: `${summary} You can allow restarts on the Applications tab.`, command }
  const restarts = summarizeCoverage(guests, 'guest', 'rebooted for dead applications')
  return { ...restarts, sentence: `${summary} ${restarts.sentence}`, command: restarts.command ?? command }
}

function listRestartableGuests(inputs: ProtectionInputs, context: ClusterContext): Subject[] {
  const holdGaps = mapHoldGaps(inputs, context, 'guest-recovery')
  const findGap = ({ guest, restartHold, isAddressConfirmed }: GuestReport): Coverage | undefined => {
    const gap = findPrivilegeGap(context, 'VM.PowerMgmt', `/vms/${guest.vmid}`)
    if (gap !== undefined) return gap
    // A guest that is settling is on its way to a restart.
    const isHeld = restartHold !== undefined && !['settling', 'paused', 'dry-run'].includes(restartHold.code)
    if (isAddressConfirmed && !isHeld) return holdGaps.get(guest.node)
    const reason = isHeld ? restartHold.sentence : 'Its address could not be confirmed.'
    return { state: 'blocked', sentence: `${guest.name} would not be rebooted. ${reason}` }
  }
  return listGuestReports(context)
    .filter(({ guest, mayRestart, notWatched }) => guest.running && mayRestart && notWatched === undefined)
    .map((report) => ({ name: report.guest.name, gap: findGap(report) }))
}

/** The watchdog starts some services through the API. Those of the API itself need the node package. */
export function assessServices(inputs: ProtectionInputs): Coverage {
  if (inputs.clusters.length === 0) return NO_PROXMOX
  const starts = assessServiceStarts(inputs)
  const retries = assessServiceRetries(inputs)
  const isActive = ({ state }: Coverage) => state === 'on' || state === 'partial'
  const both = { sentence: `${starts.sentence} ${retries.sentence}`, command: starts.command ?? retries.command }
  if (starts.state === 'on' && retries.state === 'on') return { ...both, state: 'on' }
  if (isActive(starts) || isActive(retries)) return { ...both, state: 'partial' }
  return starts.state === 'dry-run' ? { ...both, state: 'dry-run' } : starts
}

function assessServiceStarts(inputs: ProtectionInputs): Coverage {
  if (!inputs.state.policy.startFailedServices) {
    const sentence = 'The watchdog only reports a failed Proxmox service.'
    return { state: 'off', sentence, command: 'setup proxmox --start-failed-services' }
  }
  const nodes = listSubjects(inputs, (context) => {
    const holdGaps = mapHoldGaps(inputs, context, 'service-repair')
    return context.model.nodes.map((node): Subject => {
      const { name, services, inMaintenance } = node
      if (!services?.fresh) return { name, gap: UNREAD }
      if (inMaintenance) return { name, gap: { state: 'paused', sentence: `${name} is in HA’s maintenance mode.` } }
      if (listDaemonNames(node, context.model).length === 0)
        return { name, gap: { state: 'blocked', sentence: `No service of ${name} could be started now.` } }
      return { name, gap: findPrivilegeGap(context, 'Sys.Modify', `/nodes/${name}`) ?? holdGaps.get(name) }
    })
  })
  const daemons = formatList(listCommonDaemons(inputs))
  return summarizeCoverage(
    nodes,
    'node',
    (amount, isDryRun) => `The watchdog ${isDryRun ? 'would restart' : 'restarts'} ${daemons} on ${amount}`,
  )
}

function listDaemonNames({ services }: NodeModel, { nodes }: ClusterModel): string[] {
  return listProtectedDaemons(services?.value ?? [], nodes.length > 1).map(({ name }) => name)
}

/** Lists the daemons that would be started on every node that has any. The nodes can differ in their version. */
function listCommonDaemons({ clusters }: ProtectionInputs): string[] {
  const lists = clusters.flatMap(({ model }) => model.nodes.map((node) => listDaemonNames(node, model)))
  return STARTABLE_DAEMONS.filter((daemon) => lists.every((names) => names.length === 0 || names.includes(daemon)))
}

function assessServiceRetries(inputs: ProtectionInputs): Coverage {
  const { state } = inputs
  const findGap = (host: string): Coverage | undefined => {
    const { mayRetryServices, retriesServices } = getPolicyIndex(state.policy).host(host) ?? { mayRetryServices: false }
    const sentence = `${API_DAEMONS} need the node package.`
    if (mayRetryServices === undefined) return { state: 'off', sentence, command: 'setup ssh --ssh-for node-package' }
    if (!mayRetryServices) return { state: 'off', sentence: `${API_DAEMONS} are not restarted.` }
    if (!retriesServices) return { state: 'dry-run', sentence, command: 'setup act' }
    const isMissing = state.hosts[host]?.lacksNetworkRescue
    return isMissing && { state: 'blocked', sentence, command: 'nodes install --all' }
  }
  const nodes = listSubjects(inputs, ({ model: { cluster, nodes } }) =>
    nodes.map(({ name }) => ({ name, gap: findGap(nodeToHostName(state, cluster, name)) })),
  )
  return summarizeCoverage(
    nodes,
    'node',
    (amount, isDryRun) => `The node package ${isDryRun ? 'would restart' : 'restarts'} ${API_DAEMONS} on ${amount}`,
  )
}

/** Lists the subjects of all clusters. A cluster that cannot be read counts as one subject, which is not protected. */
function listSubjects({ clusters }: ProtectionInputs, list: (context: ClusterContext) => Subject[]): Subject[] {
  return clusters.flatMap((context) =>
    context.model.trusted ? list(context) : { name: `those of ${context.model.cluster}`, gap: UNREAD },
  )
}

function mapHoldGaps(inputs: ProtectionInputs, { model: { cluster, nodes } }: ClusterContext, purpose: ActionPurpose) {
  const toTarget = (node: string) => ({ cluster, node, host: nodeToHostName(inputs.state, cluster, node) })
  return new Map(nodes.map(({ name }) => [name, findHoldGap(inputs, purpose, toTarget(name))]))
}

function findPrivilegeGap({ evidence }: ClusterContext, privilege: string, path: string): Coverage | undefined {
  if (evidence.privileges === undefined) return UNREAD
  if (getGrantedPrivileges(path, evidence.privileges).includes(privilege)) return undefined
  return { state: 'blocked', sentence: `The API token lacks ${privilege}.`, command: 'proxmox check' }
}
