import { isGuestKey, normalizeRunsIn } from '../../config/runs-in.ts'
import { IN_NO_GUEST } from '../../core/dependencies/detect.ts'
import { markLocalHost } from './proxmox.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'

const ACCEPT_SELF_CUT = ['recovery', 'acceptSelfCut']
const SELF_CUT_TERMS =
  'The watchdog may then cut its own power. It power-cycles only hosts that it has seen up since it started, on outlets whose timer turns them on again: Shelly, Tasmota 13.4 or newer, and Kasa or Tapo once `outlets verify` has tested the timer.'

/** Records where the watchdog runs, from the options. If `mayAsk` is set and that is needed but unknown, it asks. */
export async function chooseOwnGuest(session: SetupSession, mayAsk: boolean): Promise<void> {
  const { dialogue, draft, options, environment } = session
  if (options.runsIn !== undefined) await session.attempt(() => askForGuestId(session))
  if (options.acceptSelfCut !== undefined) draft.set(ACCEPT_SELF_CUT, options.acceptSelfCut)
  const { guest } = environment.machine
  if (!mayAsk || guest === undefined || options.acceptSelfCut !== undefined) return
  const { runsIn, hosts, proxmox, recovery } = session.configuration()
  const isAnswered = runsIn !== undefined || recovery.acceptSelfCut === true || hosts.some(({ runsHere }) => runsHere)
  // Only simulated hosts have loopback addresses.
  if (isAnswered || hosts.every(({ levels, address }) => levels.length === 0 || address.startsWith('127.'))) return
  const problem = `The watchdog runs in a ${guest}, and does not power-cycle a host that may carry it.`
  if (!dialogue.isAttended) {
    const remedy = 'Say where it runs with --runs-in ID, --runs-in none or --runs-on HOST, or pass --accept-self-cut.'
    return dialogue.print('warning', `${problem} ${remedy}`)
  }
  dialogue.print('plain', `${problem} Your answer is saved; the variable RUNS_IN overrides it.`)
  const answer = await dialogue.select(`Where is this ${guest}?`, [
    { value: 'later', label: 'I will say later', hint: '`status` lists the hosts that are not recovered' },
    proxmox.length > 0
      ? { value: 'guest', label: 'On one of the nodes', hint: 'asks for its ID, and follows its migrations' }
      : { value: 'host', label: 'Always on the same host', hint: 'that host is never power-cycled' },
    { value: 'none', label: 'On none of the hosts' },
    { value: 'anywhere', label: 'On any of the hosts, and that changes', hint: 'as with a Kubernetes pod' },
  ])
  if (answer === 'none') draft.set(['runsIn'], IN_NO_GUEST)
  if (answer === 'guest') await session.attempt(() => askForGuestId(session))
  if (answer === 'host') {
    const choices = draft.entries(['hosts']).map(({ name }) => ({ value: String(name), label: String(name) }))
    markLocalHost(session, await dialogue.select('Which host?', choices))
  }
  if (answer === 'anywhere') {
    dialogue.print('warning', `You can let the watchdog act without knowing where it runs. ${SELF_CUT_TERMS}`)
    if (await dialogue.confirm('Accept that risk?', false)) draft.set(ACCEPT_SELF_CUT, true)
  }
}

async function askForGuestId({ dialogue, draft }: SetupSession): Promise<SetupResult> {
  const answer = await dialogue.text('ID of the guest that the watchdog runs in', { option: 'runsIn' })
  const guest = String(normalizeRunsIn(answer))
  if (guest !== IN_NO_GUEST && !isGuestKey(guest))
    return setupFailure(`${answer} is not the ID of a guest. Enter one such as 105 or CLUSTER/105, or none.`)
  draft.set(['runsIn'], /^\d+$/.test(guest) ? Number(guest) : guest)
  return { ok: true }
}
