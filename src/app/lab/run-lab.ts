import { existsSync, realpathSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { randomSecret } from '../../accounts/secrets.ts'
import { formatDurationText, formatList } from '../../core/format.ts'
import type { CodedFailure, Result } from '../../core/result.ts'
import { outletKey } from '../../core/state/features/power.ts'
import type { Event } from '../../core/state/types.ts'
import {
  LAB_API_TOKEN,
  LAB_CREDENTIALS,
  LAB_PBS_TOKEN,
  LAB_UPSD_USER,
  type Lab,
  LabError,
  startLab,
  withBackupServer,
} from '../../lab/servers/index.ts'
import { SimulatedNodes } from '../../lab/servers/simulated-nodes.ts'
import type { StripKind } from '../../lab/servers/switches/kinds.ts'
import { singleNodeLab } from '../../lab/world/cluster/home-cluster.ts'
import { addUser } from '../access/manage-accounts.ts'
import type { RunningDaemon } from '../daemon.ts'
import { ConfigurationDraft } from '../setup/draft.ts'
import { onStopSignals } from '../stop-signals.ts'
import { PacedClock } from '../system-clock.ts'
import { FreshInstallation } from './fresh-lab.ts'
import { seedHistory } from './history.ts'
import { LabChannel } from './lab-channel.ts'
import { getLabOutletRef, renderLabConfiguration } from './lab-configuration.ts'
import { LabContainer, type PagePort, type WatchdogContext } from './lab-container.ts'
import { type LabControlResult, serveLabControl } from './lab-control.ts'
import { preloadDaemon, startLabDaemon } from './lab-daemon.ts'
import {
  checkDirectoryOwnership,
  type LabPaths,
  labDirectory,
  labPaths,
  MAX_LABS,
  prepareLabDirectory,
  removeLabDirectory,
} from './lab-directory.ts'
import { LabPhone } from './lab-phone.ts'
import { type ColourFunction, type LabelledRow, Narrator } from './narrator.ts'
import { measureLabSpeed } from './pace.ts'
import { buildTourLab, runTour, type TourOutcome } from './tour.ts'

export type LabRunOptions = {
  readonly env: NodeJS.ProcessEnv
  /** The number of simulated seconds per real second. The default depends on the speed of the machine. */
  readonly pace?: number
  readonly strip: StripKind
  /** Whether the lab has a Backup Server. */
  readonly pbs?: boolean
  /** Whether the lab is one node with the watchdog in a container on it. Such a lab has no tour. */
  readonly singleNode?: boolean
  /** Whether the single node has no configuration, so that its watchdog starts only once `setup` has written one. */
  readonly fresh?: boolean
  /** Whether to run the guided tour. Without it, the lab waits for commands from another terminal. */
  readonly tour: boolean
  /** Whether to keep running after the tour, until interrupted. */
  readonly stay: boolean
  readonly write: (text: string) => void
  readonly paint: ColourFunction
  readonly columns: number
}

export type LabRunResult = Result<unknown, CodedFailure<'cannot-start' | 'tour-failed' | 'watchdog-failed'>>

/**
 * Starts the simulated lab on loopback addresses, runs the real watchdog against it, runs the guided tour, and then
 * cleans up.
 */
export async function runLab(options: LabRunOptions): Promise<LabRunResult> {
  const interruptController = new AbortController()
  const stopListening = onStopSignals(
    () => {
      options.write('\nStopping the lab.\n')
      interruptController.abort()
    },
    () => process.exit(130),
    // Closing the terminal also stops the lab.
    ['SIGINT', 'SIGTERM', 'SIGHUP'],
  )
  let removeDirectory = () => {}
  try {
    if (options.singleNode !== true) await preloadDaemon()
    const clock = new PacedClock(options.pace ?? (await chooseDefaultPace(options)))
    const openedLab = await openLab(options, clock)
    const { lab, paths, number } = openedLab
    removeDirectory = () => removeLabDirectory(paths)
    process.once('exit', removeDirectory)
    try {
      const address = `${getLabSubnet(number)}.${CHANNEL_IP_LAST_OCTET}`
      const [channel, phone] = await Promise.all([LabChannel.open(address), LabPhone.open(address, clock.pace)])
      try {
        return await runWatchdogInLab(
          { lab, channel, phone, clock, number, password: randomSecret(9) },
          paths,
          options,
          interruptController,
        )
      } finally {
        await Promise.all([channel.stop(), phone.stop()])
      }
    } finally {
      await lab.stop()
      removeDirectory()
    }
  } catch (error) {
    if (!(error instanceof LabError)) throw error
    return { ok: false, code: 'cannot-start', sentence: `The lab cannot start: ${error.message}.` }
  } finally {
    process.off('exit', removeDirectory)
    stopListening()
  }
}

/** The configuration that `setup` writes has the usual timeouts, which are too short for the lab's full speed. */
const MAX_FRESH_PACE = 10

async function chooseDefaultPace({ fresh }: LabRunOptions): Promise<number> {
  const pace = await measureLabSpeed()
  return fresh === true ? Math.min(pace, MAX_FRESH_PACE) : pace
}

type OpenedLab = { readonly lab: Lab; readonly number: number; readonly paths: LabPaths }

/**
 * Starts a lab on the first free loopback subnet. Each lab number has its own subnet and directory. If a lab directory
 * belongs to another user, this function prints a warning and tries the next number.
 */
async function openLab({ env, write, strip, pbs, singleNode }: LabRunOptions, clock: PacedClock): Promise<OpenedLab> {
  const spec = singleNode === true ? singleNodeLab() : buildTourLab()
  let lastError = ''
  for (let number = 1; number <= MAX_LABS; number++) {
    const paths = labPaths(labDirectory(env, number))
    const problem = checkDirectoryOwnership(paths)
    if (problem !== undefined) {
      write(`${problem} The lab will use another folder.\n`)
      continue
    }
    try {
      const lab = await startLab({
        ...strip.options,
        spec,
        ...(pbs === true && { spec: withBackupServer(spec), backupServerPort: 8007 }),
        timeScale: clock.pace,
        network: getLabSubnet(number),
        // The nodes and the watchdog share the same accelerated clock.
        proxmox: { getWallClockStartMs: () => clock.now().wallMs, wallClockScale: 1, hasPerNodeCertificates: true },
      })
      return { lab, number, paths }
    } catch (error) {
      if (!(error instanceof LabError) || error.code !== 'address-in-use') throw error
      lastError = error.message
    }
  }
  const sentence = `at most ${MAX_LABS} labs can run at once, and all slots are in use${lastError === '' ? '' : ` (${lastError})`}`
  throw new LabError('address-in-use', sentence)
}

const getLabSubnet = (number: number) => `127.77.${number - 1}`

/** The last octet of the IP address of the lab's notification channel. No simulated host or power strip uses it. */
const CHANNEL_IP_LAST_OCTET = 250
/** The HTTP port of the first lab. Each further lab uses the next port. */
const BASE_HTTP_PORT = 8000
const STATUS_PAGE_USER = 'lab'

type LabSession = {
  readonly lab: Lab
  readonly channel: LabChannel
  readonly phone: LabPhone
  readonly clock: PacedClock
  readonly number: number
  /** The password of the status page, which is valid for this run only. */
  readonly password: string
}

async function runWatchdogInLab(
  session: LabSession,
  paths: LabPaths,
  options: LabRunOptions,
  interruptController: AbortController,
): Promise<LabRunResult> {
  const { lab, channel, clock } = session
  const problem = prepareLabDirectory(paths, LAB_CREDENTIALS.password)
  if (problem !== undefined) return { ok: false, code: 'cannot-start', sentence: `The lab cannot start: ${problem}` }
  channel.writeWebhookUrlFile(paths.webhook)
  writeFileSync(paths.apiTokenFile, `${LAB_API_TOKEN.secret}\n`, { mode: 0o600 })
  if (options.pbs === true) writeFileSync(paths.pbsTokenFile, `${LAB_PBS_TOKEN.secret}\n`, { mode: 0o600 })
  writeFileSync(paths.upsPasswordFile, `${LAB_UPSD_USER.password}\n`, { mode: 0o600 })
  if (options.fresh !== true) {
    const configured = await configureWatchdog(session, paths, options)
    if (!configured.ok)
      return { ok: false, code: 'cannot-start', sentence: `The lab cannot start: ${configured.sentence}` }
  }
  const narrator = new Narrator({ ...options, startMs: clock.now().monoMs })
  narrator.showMessageBodies = options.singleNode === true
  const nodes = new SimulatedNodes(lab)
  nodes.epochMs = Date.now() - lab.nowMs()
  let fatalError: string | undefined
  const onFatal = (sentence: string) => {
    fatalError = sentence
    interruptController.abort()
  }
  const endpoints = lab.applications().map(({ address, port }) => ({ address, port }))
  const context = { lab, clock, narrator, file: paths.configuration, endpoints, onFatal }
  const started =
    options.fresh === true
      ? leaveToSetup(context, paths)
      : await (options.singleNode === true ? startInContainer(context) : startInThisProcess(context, nodes))
  if (!started.ok) return { ok: false, code: 'cannot-start', sentence: `The lab cannot start: ${started.sentence}` }
  const control = await serveLabControl(session, nodes, paths.socket, started.startLater)
  channel.onChannelUpdate((update) => narrator.printChannelMessage(clock.now().monoMs, update))
  session.phone.onMessage((line) => narrator.printPhoneMessage(clock.now().monoMs, line))
  started.daemon?.subscribe((event: Event) => narrator.narrate(event))
  try {
    const outcome = await runTourAndWait(session, started, narrator, options, interruptController.signal)
    if (fatalError !== undefined)
      return { ok: false, code: 'watchdog-failed', sentence: `The lab has stopped: ${fatalError}` }
    if (outcome === 'failed')
      return { ok: false, code: 'tour-failed', sentence: 'The tour did not finish as expected.' }
    return { ok: true }
  } finally {
    control.close()
    await started.stop(interruptController.signal)
  }
}

/** Gives the watchdog a configuration, a login and a made-up history. */
async function configureWatchdog(
  { lab, phone, clock, number, password }: LabSession,
  paths: LabPaths,
  { singleNode }: LabRunOptions,
): Promise<Result> {
  const draft = new ConfigurationDraft(renderLabConfiguration(lab, paths, BASE_HTTP_PORT + number - 1, clock.pace))
  if (singleNode === true) draft.append(['channels'], phone.channel)
  writeFileSync(paths.configuration, draft.text())
  const user = await addUser(paths.state, { name: STATUS_PAGE_USER, password, role: 'operator' })
  return user.ok ? seedHistory(lab, paths.state, clock.now()) : user
}

type LabWatchdog = {
  /** Undefined if the watchdog runs in another process. */
  readonly daemon?: RunningDaemon
  /** Set if the watchdog waits for `setup` to start it. */
  readonly startLater?: () => Promise<LabControlResult>
  readonly tcp: () => PagePort
  readonly stop: (signal: AbortSignal) => Promise<void>
}

async function startInThisProcess(
  { file, endpoints, clock, onFatal }: WatchdogContext,
  nodes: SimulatedNodes,
): Promise<Result<LabWatchdog>> {
  const started = await startLabDaemon(file, endpoints, { clock, nodeAccess: nodes, onFatal })
  return started.ok ? { ...started, tcp: () => started.http.tcp() } : started
}

async function startInContainer(context: WatchdogContext): Promise<Result<LabWatchdog>> {
  const container = new LabContainer(context)
  const started = await container.start()
  return started.ok ? { ok: true, tcp: () => started.tcp, stop: () => container.stop() } : started
}

function leaveToSetup(context: WatchdogContext, paths: LabPaths): Result<LabWatchdog> {
  const installation = new FreshInstallation(context, paths)
  return {
    ok: true,
    startLater: () => installation.startWatchdog(),
    tcp: () => ({ ok: false, sentence: 'setup chooses the port' }),
    stop: () => installation.stop(),
  }
}

async function runTourAndWait(
  session: LabSession,
  started: LabWatchdog,
  narrator: Narrator,
  options: LabRunOptions,
  signal: AbortSignal,
): Promise<TourOutcome> {
  const { lab, clock, number } = session
  const program = findProgramName(options.env.PATH)
  if (options.fresh === true) printSetupInstructions(session, narrator, program)
  else printIntroduction(session, started, narrator, options.strip)
  const { daemon } = started
  const outcome =
    options.tour && daemon !== undefined ? await runTour({ lab, daemon, narrator, clock, signal }) : 'done'
  if (!options.stay || signal.aborted) return outcome
  if (options.tour) printStatusPageLogin(session, started, narrator)
  narrator.printHeading('The lab will keep running until you press Ctrl-C. From another terminal, try:')
  const labFlag = number === 1 ? '' : ` --lab ${number}`
  const commands = listSuggestedCommands(options)
  narrator.printColumns(commands.map(([command, description]) => [`${program}${labFlag} ${command}`, description]))
  await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }))
  return outcome
}

/** Returns what the user types to run this program. Only a clone that is not on the `PATH` needs its path. */
export function findProgramName(searchPath = '', launcher = join(process.argv[1] ?? '', '../../bin', PROGRAM)): string {
  const isOnPath = searchPath
    .split(':')
    .map((folder) => join(folder, PROGRAM))
    .some((file) => existsSync(file) && existsSync(launcher) && realpathSync(file) === realpathSync(launcher))
  return isOnPath || !existsSync(join(launcher, '../../src/main.ts')) ? PROGRAM : relative('', launcher)
}

const PROGRAM = 'proxmox-watchdog'
const KILL_APPLICATION = [
  'lab application jellyfin kill',
  'kill an application; undo with lab application jellyfin start',
] as const
const SUGGESTED_COMMANDS = [
  ['status --watch', 'show the live status'],
  ['explain pve2', 'show whether the host would be power-cycled, and why'],
  ['lab hang pve2', 'hang a host; also try wedge, cut-net and heal'],
  ['lab strip offline', 'disconnect the power strip; undo with lab strip online'],
  ['cluster', 'show nodes, quorum, HA and guests; then try lab partition pve1'],
  ['lab guest app3 stop', 'stop a guest; also try lab storage nas full, lab qdevice down, lab backup fail'],
  KILL_APPLICATION,
  ['lab disk fail', 'fail a disk in a ZFS mirror; also try lab guest web1 freeze'],
  ['lab mains off', 'start a power failure; see ups status and ups plan; end it with lab mains on'],
  ['updates run', 'update the nodes one by one; try updates plan or lab hang-reboot pve2 first'],
  ['outlets verify pve2 --drain', 'test the recovery of a host; try lab swap-plug pve2 first'],
  ['lab discord down', 'break Discord; alerts are queued until you run `lab discord up`'],
  ['alerts list', 'show alerts and who was notified'],
] as const
const SINGLE_NODE_COMMANDS = [
  ['guests', 'list the guests; pihole, nextcloud and minecraft have no "Start at boot"'],
  ['lab guest minecraft shutdown', 'shut a guest down as its owner would'],
  KILL_APPLICATION,
  ['lab guest hass hang', 'hang a VM'],
  ['lab crash pve1', 'crash the node, and the watchdog with it; compare lab reboot pve1'],
  ['lab mains off', 'start a blackout; after lab mains on, the NAS is too late for jellyfin'],
  ['lab boot-time nas 600', 'make the NAS even later'],
] as const

function listSuggestedCommands({ singleNode, fresh }: LabRunOptions): readonly LabelledRow[] {
  if (singleNode !== true) return SUGGESTED_COMMANDS
  if (fresh === true) return SINGLE_NODE_COMMANDS
  return [...SINGLE_NODE_COMMANDS, ['lab press reset', 'press that button on the phone, once a hung VM has rung']]
}

function printStatusPageLogin({ password }: LabSession, started: LabWatchdog, narrator: Narrator): void {
  const tcp = started.tcp()
  if (!tcp.ok) return
  narrator.printHeading('Watch the lab in a browser')
  narrator.printColumns([
    ['page', `http://127.0.0.1:${tcp.port}/`],
    ['login', `${STATUS_PAGE_USER}, password ${password} (needed to make changes; valid for this run only)`],
  ])
}

function printSetupInstructions(
  { lab, channel, clock, number }: LabSession,
  narrator: Narrator,
  program: string,
): void {
  const hosts = lab.state().hosts.map(({ name, address }) => `${name} at ${address}`)
  narrator.printHeading('A simulated node is waiting for its watchdog')
  narrator.printWithoutTimestamp(
    `  The lab has ${formatList(hosts)}. One real second is ${formatDurationText(clock.pace * 1000)} in the lab.`,
  )
  narrator.printHeading('First run this in another terminal:')
  narrator.printUnwrapped(`  ${program} --lab ${number} setup`)
  narrator.printHeading('When it asks for a channel, paste this. Its messages and rings appear here.')
  narrator.printUnwrapped(`  ${channel.webhookUrl}`)
}

function printIntroduction(session: LabSession, started: LabWatchdog, narrator: Narrator, strip: StripKind): void {
  const { lab, channel, clock } = session
  const { hosts, gateway, upses, upsd } = lab.state()
  const tcp = started.tcp()
  narrator.groupInitialHostUpEvents(hosts.map(({ name }) => name))
  narrator.printHeading('The real watchdog is running against a simulated lab')
  narrator.printWithoutTimestamp(
    `  Nothing outside this machine is affected. One real second is ${formatDurationText(clock.pace * 1000)} in the lab.`,
  )
  narrator.printColumns([
    ...hosts.map(({ name, address, httpsPort }): LabelledRow => {
      const suffix = name === 'nas' ? ' (protected, monitored only)' : ''
      return [name, `https://${address}:${httpsPort} outlet ${outletKey(getLabOutletRef(lab, name))}${suffix}`]
    }),
    ...lab.world.strips.map(({ name, outlets }): LabelledRow => {
      const { address, port } = lab.switchServer(name) ?? {
        address: lab.strip(name).address,
        port: lab.strip(name).ports.klap,
      }
      return [name, `${address}:${port}, ${outlets.length} outlets, ${strip.title}`]
    }),
    ...upses.map(({ name, runtimeMs }): LabelledRow => {
      return [
        name,
        `${upsd?.address}:${upsd?.port}, a UPS that powers all hosts, ${formatDurationText(runtimeMs)} of battery`,
      ]
    }),
    ['gateway', `${gateway.address}:${gateway.port}, the reference target`],
    ['discord', `${channel.address}, receives the alerts`],
    ['metrics', tcp.ok ? `http://127.0.0.1:${tcp.port}/metrics` : `none: ${tcp.sentence}`],
  ])
  printStatusPageLogin(session, started, narrator)
  narrator.printHeading('Timeline (lab time, in minutes and seconds)')
}
