import type { ConfigurationDraft } from './draft.ts'
import { hasCustomStages, setPrimaryHost, setTiming, suggestPrimaryHost } from './draft-plan.ts'

/** What `setup` has found out about the machine that it runs on. */
export type LocalMachine = {
  /** The address of the default gateway. */
  readonly gateway?: string
  /** The ID of the guest, if the machine is one. */
  readonly vmid?: number
  /** The host that the machine is, or that it runs on. */
  readonly host?: string
}

/**
 * The settings that `setup` chooses unless the owner says otherwise, by the occasion on which it does so. The simulated
 * sites accept all of them, so each must check that the draft has what it is about.
 */
const PROPOSALS = {
  'cluster-connected': [proposeOwnGuest],
  'restarts-offered': [proposeGuestRestarts, proposeServiceStarts],
  'applications-offered': [proposeApplicationDiscovery],
  'first-hosts': [proposeGateway, proposeWakingAfterBlackout, proposeShortFirstCut],
  'first-channel': [proposeWeeklyReport, proposeRingingWhenNeeded],
  'first-ups': [proposeStayingUp, proposeBatteryTiming],
  'ups-hosts-added': [proposePrimaryHost],
} as const

export type Occasion = keyof typeof PROPOSALS
/** The occasions, in the order in which a first run of `setup` reaches them. */
export const OCCASIONS = Object.keys(PROPOSALS) as readonly Occasion[]

/** Writes the settings that `setup` proposes on an occasion into the draft. */
export function proposeSettings(draft: ConfigurationDraft, occasion: Occasion, machine: LocalMachine): void {
  for (const propose of PROPOSALS[occasion]) propose(draft, machine)
}

/** A guest can migrate, so the configuration records its ID. The watchdog tracks its node at run time. */
function proposeOwnGuest(draft: ConfigurationDraft, { vmid }: LocalMachine): void {
  if (vmid !== undefined) draft.set(['runsIn'], vmid)
}

function proposeGuestRestarts(draft: ConfigurationDraft): void {
  if (draft.get(['proxmox']) !== undefined && draft.get(['guests', 'restart']) === undefined)
    draft.set(['guests', 'restart'], true)
}

function proposeApplicationDiscovery(draft: ConfigurationDraft): void {
  const path = ['applications', 'discover']
  if (draft.get(['proxmox']) !== undefined && draft.get(path) === undefined) draft.set(path, true)
}

function proposeServiceStarts(draft: ConfigurationDraft): void {
  const path = ['recovery', 'startFailedServices']
  if (draft.get(['proxmox']) !== undefined && draft.get(path) === undefined) draft.set(path, true)
}

/**
 * Adds the default gateway as a reference target, which the watchdog probes to test its own network. It is not added if
 * all hosts have loopback addresses, as in the simulated lab.
 */
function proposeGateway(draft: ConfigurationDraft, { gateway }: LocalMachine): void {
  const isLab = draft.entries(['hosts']).every((host) => String(host.address).startsWith('127.'))
  if (gateway !== undefined && !isLab) draft.append(['references'], { name: 'gateway', address: gateway })
}

function proposeWakingAfterBlackout(draft: ConfigurationDraft): void {
  const path = ['recovery', 'wakeAfterBlackout']
  if (draft.entries(['hosts']).length > 0 && draft.get(path) === undefined) draft.set(path, true)
}

function proposeShortFirstCut(draft: ConfigurationDraft): void {
  const path = ['recovery', 'firstOffHold']
  if (draft.entries(['hosts']).length > 0 && draft.get(path) === undefined) draft.set(path, '30s')
}

function proposeWeeklyReport(draft: ConfigurationDraft): void {
  if (draft.get(['channels']) !== undefined && draft.get(['report']) === undefined)
    draft.set(['report'], { weekly: true })
}

function proposeRingingWhenNeeded(draft: ConfigurationDraft): void {
  const path = ['alerts', 'ring']
  if (draft.get(['channels']) !== undefined && draft.get(path) === undefined) draft.set(path, 'when-needed')
}

/** A new plan keeps the watchdog running until the battery is low. */
function proposeStayingUp(draft: ConfigurationDraft): void {
  if (draft.get(['ups']) !== undefined && draft.get(['ups', 'stayUp']) === undefined) draft.set(['ups', 'stayUp'], true)
}

function proposeBatteryTiming(draft: ConfigurationDraft): void {
  if (draft.get(['ups']) !== undefined && draft.get(['ups', 'timing']) === undefined && !hasCustomStages(draft))
    setTiming(draft, 'battery')
}

function proposePrimaryHost(draft: ConfigurationDraft, machine: LocalMachine): void {
  const host = suggestPrimaryHost(draft, machine.host)
  if (host !== undefined && !hasCustomStages(draft)) setPrimaryHost(draft, host)
}
