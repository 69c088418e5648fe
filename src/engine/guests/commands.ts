import { guestTitle } from '../../core/cluster/guest-duty.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { diagnose, isSameDevice, restartAdvice } from '../../core/guests/diagnosis.ts'
import { guestSystemFromOsId } from '../../core/guests/setup.ts'
import { list } from '../../core/phrase.ts'
import { type CodedFailure, failure } from '../../core/result.ts'
import type { WatchdogAction, WatchdogDevice } from '../../core/state/features/guests.ts'
import type {
  GuestCommandRequest,
  GuestName,
  GuestResets,
  GuestWatchdogResult,
  GuestWatchdogStatus,
  GuestWatchdogs,
  GuestWatchdogTest,
} from '../../ports/guest-watchdog.ts'
import { readWatchdogFacts } from './facts.ts'
import { HangTest, whyUntestable } from './hang-test.ts'
import type { GuestMonitor } from './monitor.ts'
import { guestOnNode } from './tracks.ts'

type Target = { readonly monitor: GuestMonitor; readonly guest: GuestModel }
type WatchdogStatusPromise = Promise<GuestWatchdogResult<GuestWatchdogStatus>>

/** Implements the operator commands for VM watchdogs across all clusters. */
export class GuestCommands implements GuestWatchdogs {
  readonly #monitors: () => readonly GuestMonitor[]
  readonly #tests = new Map<string, HangTest>()

  constructor(monitors: () => readonly GuestMonitor[]) {
    this.#monitors = monitors
  }

  resets(): readonly GuestResets[] {
    return this.#monitors()
      .filter(({ isLeader: leads }) => leads)
      .flatMap(({ parts, tracks }) =>
        [...tracks.all].map(([guest, { record }]) => ({ cluster: parts.watch.cluster, guest, counts: record.counts })),
      )
  }

  async status(name: GuestName): WatchdogStatusPromise {
    const found = this.#find(name)
    return found.ok ? statusOf(found.value) : found
  }

  async enable(
    order: GuestCommandRequest & { readonly action?: WatchdogAction; readonly inside: boolean },
  ): WatchdogStatusPromise {
    const found = this.#find(order)
    if (!found.ok) return found
    const { monitor, guest } = found.value
    const status = await changeWatchdogDevice(found.value, order.by, (before) => ({
      model: 'i6300esb',
      action: order.action ?? before?.action ?? 'reset',
    }))
    if (!status.ok || !order.inside || status.value.verdict === 'fed') return status
    const notInside = (why: string) =>
      failure('refused', `The watchdog device is configured, but the guest could not be set up to feed it. ${why}`)
    if (status.value.inside === undefined) return notInside(status.value.trouble ?? 'It must be a running Linux VM.')
    const result = await monitor.parts.act('order', guest, { do: 'set-up-feeding' })
    if (result.outcome !== 'done') return notInside(result.sentence)
    const sentence = `${order.by} installed feed-i6300esb.service in ${guestOnNode(guest)}.`
    monitor.tracks.report(guest, { code: 'guest-watchdog-changed', sentence })
    return statusOf(found.value)
  }

  async disable(order: GuestCommandRequest): WatchdogStatusPromise {
    const found = this.#find(order)
    return found.ok ? changeWatchdogDevice(found.value, order.by, () => undefined) : found
  }

  async test(
    order: GuestCommandRequest & { readonly confirm: string },
  ): Promise<GuestWatchdogResult<GuestWatchdogTest>> {
    const found = this.#find(order)
    if (!found.ok) return found
    const { monitor, guest } = found.value
    if (order.confirm !== guest.name) {
      return failure('refused', `The confirmation does not match the name of ${guestTitle(guest)}. Nothing was done.`)
    }
    const key = monitor.tracks.keyOf(guest.id)
    if (this.#tests.get(key)?.progress.state === 'running') {
      return failure('refused', `${guestTitle(guest)} is already being tested.`)
    }
    const test = new HangTest(monitor, guest)
    this.#tests.set(key, test)
    return test.start(order.by)
  }

  lastTest(name: GuestName): GuestWatchdogResult<GuestWatchdogTest> {
    const found = this.#find(name)
    if (!found.ok) return found
    const { monitor, guest } = found.value
    const test = this.#tests.get(monitor.tracks.keyOf(guest.id))
    if (test !== undefined) return { ok: true, value: test.progress }
    return failure('no-such-target', `${guestTitle(guest)} has not been tested since the watchdog started.`)
  }

  async waitForTests(): Promise<void> {
    await Promise.all([...this.#tests.values()].map(({ ended }) => ended))
  }

  #find({ guest: given, cluster }: GuestName): GuestWatchdogResult<Target> {
    const same = (a: string, b: string) => a.toLowerCase() === b.toLowerCase()
    const monitors = this.#monitors().filter(({ parts }) => cluster === undefined || same(parts.watch.cluster, cluster))
    if (monitors.length === 0) return failure('no-such-target', `There is no cluster named ${cluster}.`)
    const notLeader = monitors[0]?.parts.gate?.refusal()
    if (notLeader !== undefined) return failure('refused', notLeader)
    const all = monitors.flatMap((monitor) => monitor.parts.model().guests.map((guest) => ({ monitor, guest })))
    if (all.length === 0)
      return failure('unavailable', 'No guests have been discovered yet. See `proxmox-watchdog cluster`.')
    const matches = all.filter(({ guest }) => [guest.id, `${guest.vmid}`, guest.name].some((each) => same(each, given)))
    const [target] = matches
    if (target === undefined)
      return failure('no-such-target', `There is no guest named ${given}. See \`proxmox-watchdog guests\`.`)
    if (matches.length > 1) {
      const names = matches.slice(0, 5).map(({ guest, monitor }) => `${guest.id} in ${monitor.parts.watch.cluster}`)
      return failure('no-such-target', `${given} matches ${list(names)}. Specify the VMID, and --cluster if needed.`)
    }
    if (target.guest.type === 'qemu') return { ok: true, value: target }
    return failure('refused', `${guestTitle(target.guest)} is a container. Only VMs can have a watchdog device.`)
  }
}

async function statusOf({ monitor, guest }: Target): WatchdogStatusPromise {
  const { vms, watch } = monitor.parts
  const [facts, systemId] = await Promise.all([readWatchdogFacts(vms, guest, 'inspect'), vms.systemId(guest)])
  if (!facts.ok) return toGuestFailure(facts)
  const { settings, inspection, trouble } = facts.value
  monitor.recordWatchdogDevice(guest.id, (settings.current ?? settings.next) !== undefined)
  const restart = restartAdvice(guest, settings)
  const value: GuestWatchdogStatus = {
    cluster: watch.cluster,
    guest: guest.id,
    name: guest.name,
    node: guest.node,
    ...diagnose(facts.value),
    device: settings.current,
    pending: restart === undefined ? undefined : { device: settings.next, sentence: restart },
    inside: inspection,
    trouble,
    system: settings.isWindows ? 'windows' : guestSystemFromOsId(systemId.ok ? systemId.value : ''),
    resets: monitor.tracks.of(guest.id).record.counts,
    untestable: whyUntestable(monitor, guest, facts.value),
  }
  return { ok: true, value }
}

/** Changes a VM's watchdog device and returns the status that is read back afterwards. */
async function changeWatchdogDevice(
  target: Target,
  by: string,
  wanted: (before?: WatchdogDevice) => WatchdogDevice | undefined,
): WatchdogStatusPromise {
  const { monitor, guest } = target
  const settings = await monitor.parts.vms.settings(guest)
  if (!settings.ok) return toGuestFailure(settings)
  const device = wanted(settings.value.next ?? settings.value.current)
  if (isSameDevice(device, settings.value.next)) return statusOf(target)
  const result = await monitor.parts.act('order', guest, { do: 'set-watchdog', device })
  if (result.outcome !== 'done') return toGuestFailure(result)
  const what = device === undefined ? 'disabled the watchdog' : `enabled the watchdog (action: ${device.action})`
  monitor.tracks.report(guest, { code: 'guest-watchdog-changed', sentence: `${by} ${what} for ${guestOnNode(guest)}.` })
  return statusOf(target)
}

function toGuestFailure({ code, sentence }: Omit<CodedFailure, 'ok'>): GuestWatchdogResult<never> {
  if (code !== 'forbidden') return failure(code === 'server-error' ? 'refused' : 'unavailable', sentence)
  const remedy =
    'Set guests.watchdogPrivileges to manage, and run the commands printed by `proxmox-watchdog proxmox role`.'
  return failure('refused', `${sentence} ${remedy}`)
}
