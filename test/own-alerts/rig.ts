import type { AlertNote, AlertUpdate } from '../../src/core/alert-catalog/types.ts'
import { updateBuiltInAlerts } from '../../src/core/alerts/own/update-alerts.ts'
import type { EventCode } from '../../src/core/codes.ts'
import { toDurableSnapshot } from '../../src/core/state/apply.ts'
import { Draft } from '../../src/core/state/draft.ts'
import type { OutletProgress, PowerOperation, PowerRequest } from '../../src/core/state/features/power.ts'
import { initialState } from '../../src/core/state/initial.ts'
import type { Policy } from '../../src/core/state/policy.ts'
import type {
  Event,
  HostRecord,
  Input,
  LiveDeviceState,
  LiveHostState,
  ProbeRoundState,
  State,
} from '../../src/core/state/types.ts'
import type { Instant } from '../../src/core/time.ts'
import { BOOT, NOON } from '../faces/clock.ts'
import { healthySiteState } from '../faces/situation.ts'
import { applyChanges } from '../support/core/apply-changes.ts'

const WAKE: Input = { kind: 'wake' }

/** Holds a state that a test changes directly, and returns the alerts that each change causes. */
export class Rig {
  state: State
  now: Instant = NOON
  /** The delay in milliseconds after which the last decision asked to be woken. */
  wakeInMs: number | undefined

  constructor(state: State = healthySiteState()) {
    this.state = state
  }

  pass(ms: number): void {
    const { wallMs, bootId, monoMs } = this.now
    this.now = { wallMs: wallMs + ms, bootId, monoMs: monoMs + ms }
  }

  /** Makes one decision that applies only the given change. */
  change(work: (draft: Draft) => void = () => undefined, input: Input = WAKE): Announced {
    const draft = new Draft(this.state, this.now)
    work(draft)
    updateBuiltInAlerts(draft, this.state, input)
    const { changes, incoming, events, wakeAt } = draft.toDecision()
    this.state = applyChanges(this.state, changes)
    this.wakeInMs = wakeAt === undefined ? undefined : wakeAt.monoMs - this.now.monoMs
    return new Announced(incoming.filter(isUpdate), incoming.filter(isNote), incoming, events)
  }

  host(name: string, part: Partial<LiveHostState>): Announced {
    return this.change((draft) => {
      draft.put('liveHosts', name, { ...(draft.state.liveHosts[name] as LiveHostState), ...part })
    })
  }

  record(name: string, part: Partial<HostRecord>): Announced {
    return this.change((draft) => draft.updateHostRecord(name, part))
  }

  device(part: Partial<LiveDeviceState>): Announced {
    return this.change((draft) => {
      draft.put('liveDevices', 'strip', { ...(draft.state.liveDevices.strip as LiveDeviceState), ...part })
    })
  }

  round(part: Partial<ProbeRoundState>): Announced {
    return this.change((draft) => draft.updateProbeRound(part))
  }

  report(code: EventCode, sentence: string, about: Partial<Event> = {}): Announced {
    return this.change((draft) => draft.report(code, sentence, about))
  }

  plan(part: Partial<PowerOperation>, legs: readonly Partial<OutletProgress>[] = [{}]): Announced {
    return this.change((draft) => draft.put('operations', 'plan-1', operationOf(this.now, part, legs)))
  }

  reload(part: Partial<Policy>): Announced {
    this.state = { ...this.state, policy: { ...this.state.policy, ...part } }
    return this.change(undefined, { kind: 'configured', policy: this.state.policy })
  }

  /** Simulates a restart of the process after `downMs`. A different `bootId` simulates a reboot of the machine. */
  restart(downMs = 1_000, bootId = BOOT): Announced {
    const wallMs = this.now.wallMs + downMs
    this.now = { wallMs, bootId, monoMs: bootId === this.now.bootId ? this.now.monoMs + downMs : 60_000 }
    this.state = initialState(toDurableSnapshot(this.state), this.state.policy, this.now)
    return this.change(undefined, { kind: 'started', breadcrumbs: [] })
  }
}

const isUpdate = (each: Draft['incoming'][number]): each is AlertUpdate => each.kind === 'alert'
const isNote = (each: Draft['incoming'][number]): each is AlertNote => each.kind === 'note'

export class Announced {
  readonly alerts: readonly AlertUpdate[]
  readonly notes: readonly AlertNote[]
  readonly all: Draft['incoming']
  readonly events: readonly Event[]

  constructor(
    alerts: AlertUpdate[],
    notes: AlertNote[],
    all: readonly (AlertUpdate | AlertNote)[],
    events: readonly Event[],
  ) {
    this.alerts = alerts
    this.notes = notes
    this.all = [...all]
    this.events = events
  }

  /** The alerts in order, formatted like `ProxmoxHostDown firing`. */
  get words(): string[] {
    return this.alerts.map(({ labels, status }) => `${labels.alertname} ${status}`)
  }

  get only(): AlertUpdate {
    const [alert, more] = this.alerts
    if (alert === undefined || more !== undefined) throw new RangeError(`not one alert: ${this.words.join(', ')}`)
    return alert
  }
}

export function operationOf(
  now: Instant,
  part: Partial<PowerOperation>,
  legs: readonly Partial<OutletProgress>[] = [{}],
): PowerOperation {
  return {
    id: 'plan-1',
    target: 'pve2',
    kind: 'cycle',
    purpose: 'recovery',
    reason: 'pve2 is down, no reply in 3 rounds',
    level: 0,
    epoch: 1,
    request: { id: 'claim-1', revision: 1 },
    mappingHash: 'pve2@1',
    evidence: [],
    phase: 'all-off',
    createdAt: now,
    holdMs: 600_000,
    ...part,
    outlets: legs.map((leg) => ({ ref: { device: 'strip', outlet: '1' }, step: 'turning-off', attempts: 1, ...leg })),
  }
}

export function requestOf(now: Instant, part: Partial<PowerRequest>): PowerRequest {
  return {
    id: 'claim-1',
    revision: 1,
    target: 'pve2',
    purpose: 'operator',
    by: 'cli:root',
    reason: 'new disks',
    goal: 'off',
    blocks: [],
    until: 'release',
    madeAt: now,
    ...part,
  }
}
