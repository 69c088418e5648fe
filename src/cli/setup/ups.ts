import { describeShutdownStage } from '../../api/text/ups-plan.ts'
import { formatProxmoxUrl, parseAddress } from '../../app/setup/certificates.ts'
import { type ConfigurationDraft, findUnusedName } from '../../app/setup/draft.ts'
import {
  hasCustomStages,
  listPrimaryHosts,
  listUpsHosts,
  setPrimaryHost,
  setTiming,
  suggestPrimaryHost,
} from '../../app/setup/draft-plan.ts'
import { proposeSettings } from '../../app/setup/proposals.ts'
import { type DiscoveredUps, listUpsUnits, testUpsLogin } from '../../app/setup/ups-server.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { entryName, macAddress, parseDuration } from '../../config/values.ts'
import { runsWatchdog } from '../../core/dependencies/queries.ts'
import { formatDurationText, formatList } from '../../core/format.ts'
import type { State } from '../../core/state/types.ts'
import { explainOrder, withOrderedStages } from '../../core/ups/order.ts'
import { findRemaining, findStagedUpsdHost } from '../../core/ups/remaining.ts'
import { removeFromPlan } from './cluster-nodes.ts'
import { SetupAbortedError, StepSkippedError, splitList } from './dialogue.ts'
import { OPTIONS_BY_OPTIONAL_STEP } from './options.ts'
import { removeNamedEntry, replaceInList, requireConfigured } from './removal.ts'
import { fetchRunningState } from './running-watchdog.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'

const UPSD_PORT = 3493

/** Adds a UPS, the hosts that it powers, and the stages in which they shut down. */
export async function setUpUps(session: SetupSession): Promise<void> {
  const { dialogue } = session
  const isFirstPlan = listUpsHosts(session.draft).length === 0
  const { replace } = session.options
  const existingNames = listUnitNames(session)
  if (replace !== undefined) requireConfigured('--replace', replace, existingNames)
  session.suggestReplacing('ups', existingNames)
  const { name } = await session.attempt(() => addUpsUnit(session))
  if (replace === name) dialogue.print('plain', `The new UPS has the address and name of ${name}, so its entry stays.`)
  else if (replace !== undefined) removeUps(session, replace, name)
  if (listClusterHosts(session).length === 0) {
    const sentence = 'The UPS will only be monitored. To shut down hosts during a power failure, set up Proxmox first.'
    return dialogue.print('warning', sentence)
  }
  const state = await fetchRunningState(session)
  session.localHostName ??= state?.policy.hosts.find((host) => runsWatchdog(state, host.name) === 'yes')?.name
  if (isFirstPlan) proposeSettings(session.draft, 'first-ups', { host: findLocalHost(session) })
  await chooseStayingUp(session, state)
  // A new site is asked only if it declines the proposed plan.
  const hasChosenTiming = !isFirstPlan || dialogue.hasAnyOption('upsTiming', 'upsAfter')
  if (hasChosenTiming) await session.attempt(() => chooseTiming(session))
  if (dialogue.hasAnyOption('upsHosts', 'upsLast', 'upsAfter') || !(await proposeShutdownPlan(session, name, state))) {
    await session.attempt(() => chooseHosts(session, name))
    if (!hasChosenTiming) await session.attempt(() => chooseTiming(session))
    await session.attempt(() => chooseStages(session))
    showStages(session, state)
  }
  await session.attempt(() => askForMacAddresses(session))
  const hasNodeStayingUp = state !== undefined && findRemaining(withDraftPlan(session, state)) !== undefined
  if (mayStopWithHost(session, state) || hasNodeStayingUp) showPrimarySettings(session, name)
}

const listUnitNames = (session: SetupSession) => session.configuration().ups?.units.map(({ name }) => name) ?? []

/** Removes a UPS. Its hosts move to the `successor`. Without one, hosts that have no other UPS leave the plan. */
export function removeUps(session: SetupSession, name: string, successor?: string): void {
  const { draft, dialogue } = session
  const names = listUnitNames(session)
  requireConfigured('--remove', name, names)
  removeNamedEntry(draft, ['ups', 'units'], name)
  for (const index of draft.entries(['ups', 'hosts']).keys())
    replaceInList(draft, ['ups', 'hosts', index, 'units'], name, successor)
  const unpoweredHosts = listUpsHosts(draft).filter((host) => listHostUpsUnits(draft, host).length === 0)
  for (const host of unpoweredHosts) removeFromPlan(draft, host)
  if (names.length === 1) draft.remove(['ups'])
  dialogue.print('good', successor === undefined ? `Removed ${name}.` : `${successor} replaces ${name}.`)
  if (unpoweredHosts.length > 0)
    dialogue.print('warning', `${formatList(unpoweredHosts)} will no longer be shut down during a power failure.`)
}

/** Reports whether the watchdog runs on one of the hosts, or may do so because it has not been started yet. */
function mayStopWithHost(session: SetupSession, state: State | undefined): boolean {
  if (findLocalHost(session) !== undefined || state === undefined) return true
  return state.policy.hosts.some(({ name }) => runsWatchdog(state, name) !== 'no')
}

/** A plan whose stages were written without `stayUp` gets it only if the owner agrees. */
async function chooseStayingUp(session: SetupSession, state: State | undefined): Promise<void> {
  const { dialogue, draft } = session
  const path = ['ups', 'stayUp']
  if (dialogue.consumeOption('upsStayUp') === true) return draft.set(path, true)
  if (session.configuration().ups?.policy.stayUp !== undefined) return
  if (!dialogue.canPrompt) return
  if (!mayStopWithHost(session, state)) {
    const upsdHost = state && findStagedUpsdHost(withDraftPlan(session, state))
    if (upsdHost === undefined) return
    const question = `Only ${upsdHost} can report that mains power is back. Keep it up, without its other guests, until the battery is low?`
    return draft.set(path, await dialogue.confirm(question, true))
  }
  dialogue.print(
    'plain',
    'If the plan shuts down the watchdog’s own host and mains power returns before the battery is empty, nothing starts the hosts again. That host can instead shut down only its other guests at its stage.',
  )
  draft.set(path, await dialogue.confirm('Keep the watchdog’s host up until the battery is low?', true))
}

const TIMING_CHOICES = [
  {
    value: 'battery',
    label: 'By the battery',
    hint: 'a failure that uses less than a third of it usually stops nothing',
  },
  { value: 'clock', label: 'By the clock', hint: 'by default the last host after 15 minutes, and the others after 5' },
] as const

/** Without an answer, a plan keeps its timing. Times that are given with `--ups-after` mean the clock. */
async function chooseTiming({ dialogue, draft }: SetupSession): Promise<SetupResult> {
  const current = TIMING_CHOICES.find(({ value }) => value === draft.get(['ups', 'timing']))?.value
  if (dialogue.has('upsTiming') || (dialogue.canPrompt && !dialogue.has('upsAfter'))) {
    const question = {
      option: 'upsTiming',
      initialValue: current ?? (hasCustomStages(draft) ? 'clock' : 'battery'),
    } as const
    setTiming(draft, await dialogue.select('When should the hosts shut down?', TIMING_CHOICES, question))
  } else if (dialogue.has('upsAfter') && current === 'battery') setTiming(draft, 'clock')
  return { ok: true }
}

/** Returns the state of the running watchdog as it will be with the plan that is being written. */
function withDraftPlan(session: SetupSession, state: State): State {
  return { ...state, policy: { ...state.policy, ups: session.configuration().ups?.policy } }
}

/** The watchdog never turns a UPS off, so the owner has to make sure that NUT does. */
function showPrimarySettings(session: SetupSession, name: string): void {
  const { ups } = session.configuration()
  if (ups === undefined || ups.policy.hosts.length === 0) return
  const unit = ups.units.find((candidate) => candidate.name === name)
  const lines = [
    'If the watchdog has to shut down too, the hosts come back only if the UPS cuts its output. That is the job of NUT’s primary, the machine that the UPS is connected to. Its upsmon.conf needs:',
    `  MONITOR ${unit?.upsName}@localhost 1 USER PASSWORD primary`,
    '  SHUTDOWNCMD "/sbin/shutdown -h +0"',
    '  POWERDOWNFLAG /etc/killpower',
    // Only a watchdog that has read the guests knows this value, and a generous guess could outlast the battery.
    `It also needs the HOSTSYNC line that \`${session.command('ups plan')}\` shows once the watchdog runs. With less, the power is cut before the hosts are off.`,
    ...(unit?.username === undefined
      ? ['The primary waits only for clients that have logged in, so give the watchdog a upsd user.']
      : []),
    'Also set the firmware of each node to boot when power returns.',
  ]
  session.dialogue.print('plain', lines.join('\n'))
}

/** Proposes to assign the UPS to every node that has no other UPS. The changes are undone if the user declines. */
async function proposeShutdownPlan(session: SetupSession, unit: string, state: State | undefined): Promise<boolean> {
  const undo = session.checkpoint()
  addHosts(session.draft, unit, suggestHosts(session, unit))
  proposeSettings(session.draft, 'ups-hosts-added', { host: findLocalHost(session) })
  showStages(session, state)
  const isAccepted = await session.dialogue.confirm('Use this power failure plan?', true, { unattendedDefault: true })
  if (!isAccepted) undo()
  return isAccepted
}

/** Shows the stages. If the watchdog is running, they are in the order that its `state` says the site needs. */
function showStages(session: SetupSession, runningState: State | undefined): void {
  const state = runningState && withDraftPlan(session, runningState)
  const configured = session.configuration().ups?.policy
  if (configured === undefined || configured.stages.length === 0) return
  const policy = state === undefined ? configured : withOrderedStages(state, configured)
  const stages = [
    ...policy.stages.map((stage) => describeShutdownStage(stage, policy, state && findRemaining(state)?.hosts)),
    ...(state === undefined ? explainStayingUp(session) : explainOrder(state, policy)),
  ]
  session.dialogue.print(
    'plain',
    ['On battery:', ...stages, 'The shutdown stages will start earlier if the battery would otherwise run out.'].join(
      '\n',
    ),
  )
}

/** Without a running watchdog, it is not known what that needs or whether it can stay up. `ups plan` says so later. */
function explainStayingUp(session: SetupSession): readonly string[] {
  if (session.configuration().ups?.policy.stayUp !== true) return []
  const host = findLocalHost(session) ?? 'a host that runs the watchdog'
  return [
    `At its stage, or before quorum is lost, ${host} only shuts down its other guests. It stays up until the battery is low.`,
  ]
}

function describeUps({ description, variables, chargePercent, runtimeMs = 0 }: DiscoveredUps): string {
  const parts = [
    variables['device.model'] ?? variables['ups.model'] ?? description,
    chargePercent !== undefined && `${Math.round(chargePercent)} % charged`,
    runtimeMs > 0 && `${formatDurationText(runtimeMs)} of runtime`,
  ]
  return parts.filter(Boolean).join(', ')
}

async function addUpsUnit(session: SetupSession): Promise<SetupResult<{ name: string }>> {
  const { dialogue, draft } = session
  const message = 'NUT server (upsd) address for your UPS (leave empty to skip)'
  const isRequested = dialogue.hasAnyOption(...OPTIONS_BY_OPTIONAL_STEP.ups)
  const units = session.configuration().ups?.units ?? []
  const [saved] = units
  const initialValue =
    saved &&
    (saved.port === UPSD_PORT
      ? saved.server
      : formatProxmoxUrl({ host: saved.server, port: saved.port }).replace('https://', ''))
  const unattendedDefault = isRequested ? (units.length === 1 ? initialValue : undefined) : ''
  const input = await dialogue.text(message, { option: 'ups', initialValue, unattendedDefault })
  if (input === '' && session.options.replace !== undefined)
    throw new SetupAbortedError('usage', '--replace needs the address of the new UPS. Pass it with --ups.')
  if (input === '') throw new StepSkippedError()
  const address = parseAddress(input)
  if (address === undefined)
    return setupFailure('Invalid address. Enter a hostname or IP address, such as 192.168.1.10.')
  const { host, port = UPSD_PORT } = address
  let listResult = await listUpsUnits(host, port)
  // A server that is built into a UPS may want a login even for reading.
  const needsLogin = () => !listResult.ok && listResult.code === 'access-denied'
  const savedUnit = units.find((candidate) => candidate.server === host && candidate.port === port)
  if (needsLogin() && savedUnit !== undefined && !dialogue.has('upsUser')) {
    const { username, password } = savedUnit
    listResult = await listUpsUnits(host, port, { username, password })
  }
  let readLogin: { readonly username: string; readonly password: string } | undefined
  if (needsLogin()) {
    const username = await dialogue.text('User name for the NUT server, which requires a login', { option: 'upsUser' })
    const password = await dialogue.secret(`Password for ${username}`, { option: 'upsPasswordFile' })
    readLogin = { username, password }
    listResult = await listUpsUnits(host, port, { username, password: new InMemorySecret(password) })
  }
  if (!listResult.ok && needsLogin()) return setupFailure(listResult.sentence, 'noPermission')
  if (!listResult.ok)
    return setupFailure(
      `${listResult.sentence} Check the address and the LISTEN line in the server’s upsd.conf.`,
      'unavailable',
    )
  const [first, second] = listResult.value
  if (first === undefined)
    return setupFailure(`No UPS is configured on the NUT server at ${host}. Add one to its ups.conf.`, 'unavailable')
  const choices = listResult.value.map((unit) => ({
    value: unit.upsName,
    label: unit.upsName,
    hint: describeUps(unit),
  }))
  const isOnlyUps = second === undefined && !dialogue.has('upsName')
  const upsName = isOnlyUps ? first.upsName : await dialogue.select('Which UPS?', choices, { option: 'upsName' })
  const unit = listResult.value.find((candidate) => candidate.upsName === upsName) ?? first
  if (unit.variables['ups.status'] === undefined) {
    return setupFailure(
      `upsd has no data for ${upsName}. Check that the UPS driver is running: upsc ${upsName}@${host}`,
      'unavailable',
    )
  }
  dialogue.print('good', `Found ${upsName}: ${describeUps(unit)}.`)

  const existingIndex = units.findIndex(
    (candidate) => candidate.server === host && candidate.port === port && candidate.upsName === upsName,
  )
  const existing = units[existingIndex]
  if (readLogin === undefined && existing?.username !== undefined && !dialogue.has('upsUser')) {
    const result = await testUpsLogin({ ...existing, host })
    if (result.ok) return { ok: true, name: existing.name }
    dialogue.print('warning', `The saved login does not work. ${result.sentence}`)
  }
  if (dialogue.canPrompt && readLogin === undefined)
    dialogue.print(
      'plain',
      'If you enter upsd credentials, NUT will wait for the hosts to shut down before it turns off the UPS.',
    )
  const username =
    readLogin?.username ??
    (await dialogue.text('User name for upsd (leave empty for none)', { option: 'upsUser', unattendedDefault: '' }))
  const password =
    readLogin?.password ??
    (username === '' ? '' : await dialogue.secret(`Password for ${username}`, { option: 'upsPasswordFile' }))
  if (username !== '') {
    const loginResult = await testUpsLogin({
      name: upsName,
      upsName,
      host,
      port,
      username,
      password: new InMemorySecret(password),
    })
    if (!loginResult.ok)
      return setupFailure(`${loginResult.sentence} The user needs \`upsmon secondary\` in upsd.users.`, 'noPermission')
  }
  const login = username === '' ? undefined : { username, password: session.storeSecret('ups-password', password) }
  const name =
    existing?.name ??
    findUnusedName(entryName().safeParse(upsName).data ?? 'ups', (candidate) =>
      units.some((other) => other.name === candidate),
    )
  if (existingIndex < 0) draft.append(['ups', 'units'], { name, server: host, port: address.port, upsName, login })
  else if (login !== undefined) draft.set(['ups', 'units', existingIndex, 'login'], login)
  return { ok: true, name }
}

function listClusterHosts(session: SetupSession): string[] {
  const { hosts, proxmox } = session.configuration()
  return hosts.filter(({ cluster }) => proxmox.some((entry) => entry.cluster === cluster)).map(({ name }) => name)
}

const listHostUpsUnits = (draft: ConfigurationDraft, name: string) =>
  (draft.entries(['ups', 'hosts']).find(({ host }) => host === name)?.units ?? []) as readonly string[]

function suggestHosts(session: SetupSession, unit: string): string[] {
  return listClusterHosts(session).filter((name) => {
    const units = listHostUpsUnits(session.draft, name)
    return units.length === 0 || units.includes(unit)
  })
}

async function chooseHosts(session: SetupSession, unit: string): Promise<SetupResult> {
  const initialValue = suggestHosts(session, unit)
  const choices = listClusterHosts(session).map((name) => ({ value: name, label: name }))
  const question = { option: 'upsHosts', initialValue, unattendedDefault: initialValue } as const
  addHosts(
    session.draft,
    unit,
    await session.dialogue.multiselect(`Which hosts does ${unit} power?`, choices, question),
  )
  return { ok: true }
}

/** Assigns hosts to a UPS. Existing assignments are kept. */
function addHosts(draft: ConfigurationDraft, unit: string, hosts: readonly string[]): void {
  const stagesPath = ['ups', 'stages']
  const firstStage = draft
    .entries(stagesPath)
    .findIndex((stage) => Array.isArray(stage.hosts) && stage.hosts.length > 0)
  for (const host of hosts.filter((name) => !listHostUpsUnits(draft, name).includes(unit))) {
    const index = listUpsHosts(draft).indexOf(host)
    if (index >= 0) draft.append(['ups', 'hosts', index, 'units'], unit)
    else draft.append(['ups', 'hosts'], { host, units: [unit] })
    if (index < 0 && firstStage >= 0) draft.append([...stagesPath, firstStage, 'hosts'], host)
  }
}

const findLocalHost = (session: SetupSession) =>
  session.localHostName ?? session.configuration().hosts.find(({ runsHere }) => runsHere)?.name

/** Asks how to split the hosts into two shutdown stages. Stages that the user wrote by hand are left unchanged. */
async function chooseStages(session: SetupSession): Promise<SetupResult> {
  const { dialogue, draft } = session
  const [hosts, initialValue] = [listUpsHosts(draft), suggestPrimaryHost(draft, findLocalHost(session))]
  if (initialValue === undefined || hasCustomStages(draft)) return { ok: true }
  const ownHost = findLocalHost(session)
  const choices = hosts.map((host) => ({
    value: host,
    label: host,
    hint: host === ownHost ? 'runs the watchdog' : undefined,
  }))
  const message = 'Which host should shut down last and start first?'
  setPrimaryHost(
    draft,
    hosts.length === 1
      ? initialValue
      : await dialogue.select(message, choices, { option: 'upsLast', initialValue, unattendedDefault: initialValue }),
  )
  if (draft.get(['ups', 'timing']) === 'battery' && !dialogue.has('upsAfter')) return { ok: true }
  const question = 'Time on battery before shutdown (one duration for the other hosts, then one for the last host)'
  const times = splitList(
    await dialogue.text(question, { option: 'upsAfter', initialValue: '5m, 15m', unattendedDefault: '' }),
  )
  if (times.length === 0) return { ok: true }
  const [firstMs, lastMs] = times.map(parseDuration)
  if (times.length !== 2 || firstMs === undefined || lastMs === undefined || lastMs < firstMs) {
    return setupFailure('Enter two durations, with the shorter one first (for example, 5m, 15m).')
  }
  const primary = listPrimaryHosts(draft)
  const stages = [
    { name: 'secondaries', after: times[0], hosts: hosts.filter((host) => !primary.includes(host)) },
    { name: 'last', after: times[1], hosts: primary },
  ]
  // Written stages would otherwise turn the default off.
  if (draft.get(['ups', 'stayUp']) === undefined) draft.set(['ups', 'stayUp'], true)
  for (const stage of stages) if (stage.hosts.length > 0) draft.append(['ups', 'stages'], stage)
  return { ok: true }
}

/**
 * Asks for the Wake-on-LAN MAC addresses of hosts that cannot be turned on any other way. If mains power returns before
 * the UPS battery runs out, these hosts never lose power. They would then stay off after being shut down.
 */
async function askForMacAddresses(session: SetupSession): Promise<SetupResult> {
  const { dialogue, draft, environment } = session
  const poweredHostNames = listUpsHosts(draft)
  const unwakeableHosts = session.configuration().hosts.filter(({ name, levels, runsHere }) => {
    const entry = draft.entries(['ups', 'hosts'])[poweredHostNames.indexOf(name)]
    return (
      entry !== undefined && entry.mac === undefined && entry.startBy === undefined && levels.length === 0 && !runsHere
    )
  })
  if (!dialogue.has('upsWake')) {
    if (unwakeableHosts.length === 0 || !dialogue.canPrompt) return { ok: true }
    const names = formatList(unwakeableHosts.map(({ name }) => name))
    dialogue.print(
      'plain',
      `No power device is configured to turn on ${names} when mains power returns. You can use Wake-on-LAN instead if it is enabled in the firmware.`,
    )
  }
  const arpCache = environment.readMacAddresses?.()
  const initialValue = unwakeableHosts
    .flatMap(({ name, address }) => (arpCache?.has(address) ? `${name}=${arpCache.get(address)}` : []))
    .join(', ')
  const input = await dialogue.text('MAC addresses, as HOST=MAC (leave empty for none)', {
    option: 'upsWake',
    initialValue,
  })
  for (const [host = '', mac] of splitList(input).map((pair) => pair.split('='))) {
    if (!poweredHostNames.includes(host) || !macAddress().safeParse(mac).success) {
      return setupFailure(
        `Enter a comma-separated list of HOST=MAC pairs, such as ${poweredHostNames[0]}=bc:24:11:00:00:01.`,
      )
    }
    draft.set(['ups', 'hosts', poweredHostNames.indexOf(host), 'mac'], mac)
  }
  return { ok: true }
}
