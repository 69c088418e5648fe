import { addServiceEnvironment } from '../../app/configuration/service.ts'
import { inspectMachine } from '../../app/configuration/surroundings.ts'
import { defaultGateway } from '../../app/default-gateway.ts'
import { findInstallation } from '../../app/setup/installation.ts'
import { readNeighbours } from '../../app/setup/neighbours.ts'
import { readPendingToken } from '../../app/setup/pending-token.ts'
import { definedVariableNames } from '../../config/environment/variables.ts'
import { type Cli, fail } from '../cli.ts'
import { localNetworks } from '../discover-network.ts'
import { type Exit, exitCode } from '../exit-codes.ts'
import { setUpAct } from './act.ts'
import { Dialogue, type Prompts, SetupStopped, StepSkipped, splitList } from './dialogue.ts'
import { type Ending, finish } from './finish.ts'
import { setUpNotifications } from './notifications.ts'
import { OPTIONAL_STEPS, type SetupOptions, STEPS, type Step } from './options.ts'
import { avoidUsedPort, setUpPage } from './page.ts'
import { setUpPower } from './power.ts'
import { askForHosts, markOwnHost, setUpProxmox } from './proxmox.ts'
import { offerService } from './service-commands.ts'
import { Session, type Surroundings } from './session.ts'
import { setUpUpdates } from './updates.ts'
import { setUpUps } from './ups.ts'

const STEP_TABLE: Readonly<Record<Step, readonly [title: string, run: (session: Session) => Promise<void>]>> = {
  proxmox: ['Proxmox', setUpProxmox],
  notifications: ['Notifications', setUpNotifications],
  power: ['Power', setUpPower],
  ups: ['UPS', setUpUps],
  updates: ['Updates and the node package', setUpUpdates],
  page: ['The page', setUpPage],
}

const SEARCH_MS = 3_000
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Implements `setup`. Without `prompts`, every answer must come from the options. */
export async function runSetup(
  cli: Cli,
  only: Step | 'act' | undefined,
  options: SetupOptions,
  prompts: Prompts | undefined,
  surroundings: Surroundings = {
    machine: inspectMachine(),
    networks: localNetworks(SEARCH_MS),
    macAddresses: readNeighbours,
  },
): Promise<Exit> {
  const skipped = splitList(options.skip ?? '')
  const unknown = skipped.find((name) => !Object.hasOwn(STEP_TABLE, name))
  if (unknown !== undefined) {
    return fail(cli, { exit: 'usage', sentence: `--skip ${unknown}: expected one of ${STEPS.join(', ')}.` })
  }
  const found = findInstallation(cli.globals().config, cli.env)
  if (!found.ok) return fail(cli, { exit: 'noPermission', sentence: found.sentence })
  const { installation } = found
  addServiceEnvironment(installation.file, cli.env)
  const overriding = definedVariableNames(cli.env).find((name) => name === 'HOSTS' || name === 'KASA_IP')
  if (overriding !== undefined) {
    const sentence = `The environment variable ${overriding} is set and would override the configuration that setup writes. Either keep using environment variables, or unset them and enter the hosts and the power strip in setup.`
    return fail(cli, { exit: 'configuration', sentence })
  }
  if (installation.original === undefined && only !== undefined && only !== 'proxmox') {
    return fail(cli, {
      exit: 'configuration',
      sentence: 'There is no configuration yet. Run `proxmox-watchdog setup` first.',
    })
  }

  const dialogue = new Dialogue(cli.terminal, options, prompts)
  const reportStop = (sentence: string) => {
    const token = readPendingToken(installation)
    const kept = token === undefined ? '' : ` The next setup run will reuse API token ${token.id}.`
    dialogue.say(
      'error',
      installation.isWritten
        ? `${sentence}\nThe new configuration has already been saved.`
        : `${sentence}\nThe configuration was not changed.${kept}`,
    )
  }
  let isWriting = false
  const onSignal = () => {
    if (isWriting) return
    installation.discard()
    reportStop('Cancelled.')
    process.exit(exitCode('interrupted'))
  }
  const uninterrupted: Ending['uninterrupted'] = (work) => {
    isWriting = true
    return work().finally(() => {
      isWriting = false
    })
  }
  const discard = () => installation.discard()
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal)
  process.on('exit', discard)
  try {
    const steps = STEPS.filter((step) => (only ?? step) === step && !skipped.includes(step))
    return await converse(
      new Session(cli, options, dialogue, installation, surroundings),
      only === 'act' ? only : steps,
      uninterrupted,
    )
  } catch (error) {
    const { syscall, path, code } = error as NodeJS.ErrnoException
    const isFileError = syscall !== undefined && path !== undefined
    if (!(error instanceof SetupStopped) && !isFileError) throw error
    reportStop(error instanceof SetupStopped ? error.message : `Could not access ${path} (${code}).`)
    return error instanceof SetupStopped ? error.exit : 'cannotCreate'
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal)
    process.off('exit', discard)
    discard()
  }
}

async function converse(
  session: Session,
  steps: readonly Step[] | 'act',
  uninterrupted: Ending['uninterrupted'],
): Promise<Exit> {
  const { dialogue, draft, installation, options } = session
  dialogue.say('title', 'proxmox-watchdog setup')
  const before = session.configuration()
  if (steps === 'act') {
    const { isProven } = await setUpAct(session)
    const question = isProven ? 'Allow the watchdog to take action?' : 'Allow the watchdog to take action anyway?'
    return finish(session, {
      before,
      question,
      isRecommended: isProven,
      showsPage: false,
      showsStatus: false,
      uninterrupted,
    })
  }
  const isNew = installation.original === undefined
  if (dialogue.canAsk)
    dialogue.say('plain', `You can review ${installation.file} before it is saved. Press Ctrl-C to cancel.`)
  if (isNew) offerService(session)
  let wanted = steps
  for (const step of STEPS) {
    if (step === 'power' && steps.length > 1) wanted = await chooseOptionalSteps(session, steps)
    if (wanted.includes(step)) await runStep(session, step)
    if (step !== 'proxmox') continue
    if (isNew && draft.entries(['hosts']).length === 0) await askForHosts(session)
    if (isNew) addGateway(session)
    if (options.runsOn !== undefined) markOwnHost(session, options.runsOn)
  }
  if (isNew && options.pagePort === undefined) await avoidUsedPort(session)
  dialogue.say('heading', 'Review')
  return finish(session, {
    before,
    isRecommended: true,
    showsPage: isNew || steps.includes('page'),
    showsStatus: true,
    uninterrupted,
  })
}

/** Shows a single prompt for all optional steps that were not enabled by an option, and returns the steps to run. */
async function chooseOptionalSteps({ dialogue }: Session, steps: readonly Step[]): Promise<readonly Step[]> {
  const all = [
    { value: 'power', label: 'A smart strip, plug, PDU or BMC', hint: 'to power-cycle a dead host' },
    { value: 'ups', label: 'A UPS', hint: 'to shut down hosts during a power failure' },
    { value: 'updates', label: 'SSH access', hint: 'for rolling updates and the node package' },
  ] as const
  const offered = all.filter(({ value }) => steps.includes(value) && !dialogue.hasAny(...OPTIONAL_STEPS[value]))
  if (offered.length === 0) return steps
  const message = 'What else do you want to set up? (Space to select, Enter to continue)'
  const chosen = await dialogue.multiselect(message, offered, { initial: [], unattended: [] })
  const declined: readonly Step[] = offered.map(({ value }) => value).filter((step) => !chosen.includes(step))
  return steps.filter((step) => !declined.includes(step))
}

async function runStep(session: Session, step: Step): Promise<void> {
  const [title, run] = STEP_TABLE[step]
  session.dialogue.say('heading', title)
  const undo = session.checkpoint()
  try {
    await run(session)
  } catch (error) {
    if (!(error instanceof StepSkipped)) throw error
    undo()
  }
}

/** Adds the gateway as a reference, unless all hosts are on loopback, as they are in the lab. */
function addGateway({ draft }: Session): void {
  const address = defaultGateway()
  const isLab = draft.entries(['hosts']).every((host) => String(host.address).startsWith('127.'))
  if (address !== undefined && !isLab) draft.append(['references'], { name: 'gateway', address })
}
