import { stageSentence } from '../../api/words/ups-plan.ts'
import { parseAddress } from '../../app/setup/certificates.ts'
import { type Draft, freeName } from '../../app/setup/draft.ts'
import { type ListedUps, listUpsUnits, tryUpsLogin } from '../../app/setup/ups-server.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { entryName, macAddress, parseDuration } from '../../config/values.ts'
import { durationText, list } from '../../core/phrase.ts'
import { StepSkipped, splitList } from './dialogue.ts'
import { OPTIONAL_STEPS } from './options.ts'
import { type Attempt, failed, type Session } from './session.ts'

const UPSD_PORT = 3493

/** Adds a UPS, the hosts that it powers, and the stages in which they shut down. */
export async function setUpUps(session: Session): Promise<void> {
  const { dialogue } = session
  const { name } = await session.attempt(() => addUnit(session))
  if (nodesOf(session).length === 0) {
    const sentence = 'The UPS will only be monitored. To shut down hosts during a power failure, set up Proxmox first.'
    return dialogue.say('warning', sentence)
  }
  if (dialogue.hasAny('upsHosts', 'upsLast', 'upsAfter') || !(await proposePlan(session, name))) {
    await session.attempt(() => chooseHosts(session, name))
    await session.attempt(() => chooseStages(session))
    showStages(session)
  }
  await session.attempt(() => askForMacAddresses(session))
}

/** Proposes to assign the UPS to every node that has no other UPS. The changes are undone if the user declines. */
async function proposePlan(session: Session, unit: string): Promise<boolean> {
  const undo = session.checkpoint()
  addHosts(session.draft, unit, likelyHosts(session, unit))
  const last = hasOwnStages(session.draft) ? undefined : likelyLastHost(session)
  if (last !== undefined) setLastHost(session.draft, last)
  showStages(session)
  const isAccepted = await session.dialogue.confirm('Use this power failure plan?', true, { unattended: true })
  if (!isAccepted) undo()
  return isAccepted
}

function showStages(session: Session): void {
  const stages = session.configuration().ups?.policy.stages.map(stageSentence) ?? []
  if (stages.length === 0) return
  session.dialogue.say(
    'plain',
    ['On battery:', ...stages, 'The shutdown stages will start earlier if the battery would otherwise run out.'].join(
      '\n',
    ),
  )
}

function describeUps({ description, variables }: ListedUps): string {
  const [charge, runtime] = [variables['battery.charge'], Number(variables['battery.runtime'])]
  const parts = [
    variables['device.model'] ?? variables['ups.model'] ?? description,
    charge && `${Math.round(Number(charge))} % charged`,
    runtime > 0 && `${durationText(runtime * 1000)} of runtime`,
  ]
  return parts.filter(Boolean).join(', ')
}

async function addUnit(session: Session): Promise<Attempt<{ name: string }>> {
  const { dialogue, draft } = session
  const message = 'NUT server (upsd) address for your UPS (leave empty to skip)'
  const isWanted = dialogue.hasAny(...OPTIONAL_STEPS.ups)
  const typed = await dialogue.text(message, { option: 'ups', unattended: isWanted ? undefined : '' })
  if (typed === '') throw new StepSkipped()
  const address = parseAddress(typed)
  if (address === undefined) return failed('Invalid address. Enter a hostname or IP address, such as 192.168.1.10.')
  const { host, port = UPSD_PORT } = address
  const listed = await listUpsUnits(host, port)
  if (!listed.ok)
    return failed(`${listed.sentence} Check the address and the LISTEN line in the server’s upsd.conf.`, 'unavailable')
  const [first, second] = listed.value
  if (first === undefined)
    return failed(`No UPS is configured on the NUT server at ${host}. Add one to its ups.conf.`, 'unavailable')
  const choices = listed.value.map((unit) => ({ value: unit.upsName, label: unit.upsName, hint: describeUps(unit) }))
  const isObvious = second === undefined && !dialogue.has('upsName')
  const upsName = isObvious ? first.upsName : await dialogue.select('Which UPS?', choices, { option: 'upsName' })
  const unit = listed.value.find((each) => each.upsName === upsName) ?? first
  if (unit.variables['ups.status'] === undefined) {
    return failed(
      `upsd has no data for ${upsName}. Check that the UPS driver is running: upsc ${upsName}@${host}`,
      'unavailable',
    )
  }
  dialogue.say('good', `Found ${upsName}: ${describeUps(unit)}.`)

  if (dialogue.canAsk)
    dialogue.say(
      'plain',
      'If you enter upsd credentials, NUT will wait for the hosts to shut down before it turns off the UPS.',
    )
  const username = await dialogue.text('User name for upsd (leave empty for none)', {
    option: 'upsUser',
    unattended: '',
  })
  const password =
    username === '' ? '' : await dialogue.secret(`Password for ${username}`, { option: 'upsPasswordFile' })
  if (username !== '') {
    const tried = await tryUpsLogin({
      name: upsName,
      upsName,
      host,
      port,
      username,
      password: new InMemorySecret(password),
    })
    if (!tried.ok) return failed(`${tried.sentence} The user needs \`upsmon secondary\` in upsd.users.`, 'noPermission')
  }
  const login = username === '' ? undefined : { username, password: session.secretFile('ups-password', password) }
  const units = session.configuration().ups?.units ?? []
  const known = units.findIndex((each) => each.server === host && each.port === port && each.upsName === upsName)
  const name =
    units[known]?.name ??
    freeName(entryName().safeParse(upsName).data ?? 'ups', (each) => units.some((other) => other.name === each))
  if (known < 0) draft.append(['ups', 'units'], { name, server: host, port: address.port, upsName, login })
  else if (login !== undefined) draft.set(['ups', 'units', known, 'login'], login)
  return { ok: true, name }
}

function nodesOf(session: Session): string[] {
  const { hosts, proxmox } = session.configuration()
  return hosts.filter(({ cluster }) => proxmox.some((each) => each.cluster === cluster)).map(({ name }) => name)
}

const poweredHosts = (draft: Draft) => draft.entries(['ups', 'hosts']).map(({ host }) => String(host))

const unitsOf = (draft: Draft, name: string) =>
  (draft.entries(['ups', 'hosts']).find(({ host }) => host === name)?.units ?? []) as readonly string[]

const hasOwnStages = (draft: Draft) => (draft.get(['ups', 'stages']) ?? draft.get(['ups', 'phases'])) !== undefined

const primaryHosts = (draft: Draft) => (draft.get(['ups', 'primary']) ?? []) as readonly string[]

function likelyHosts(session: Session, unit: string): string[] {
  return nodesOf(session).filter((name) => {
    const units = unitsOf(session.draft, name)
    return units.length === 0 || units.includes(unit)
  })
}

async function chooseHosts(session: Session, unit: string): Promise<Attempt> {
  const initial = likelyHosts(session, unit)
  const choices = nodesOf(session).map((name) => ({ value: name, label: name }))
  const question = { option: 'upsHosts', initial, unattended: initial } as const
  addHosts(
    session.draft,
    unit,
    await session.dialogue.multiselect(`Which hosts does ${unit} power?`, choices, question),
  )
  return { ok: true }
}

/** Assigns hosts to a UPS. Existing assignments are kept. */
function addHosts(draft: Draft, unit: string, hosts: readonly string[]): void {
  const stages = ['ups', draft.get(['ups', 'phases']) === undefined ? 'stages' : 'phases']
  const firstStage = draft.entries(stages).findIndex((stage) => Array.isArray(stage.hosts) && stage.hosts.length > 0)
  for (const host of hosts.filter((name) => !unitsOf(draft, name).includes(unit))) {
    const index = poweredHosts(draft).indexOf(host)
    if (index >= 0) draft.append(['ups', 'hosts', index, 'units'], unit)
    else draft.append(['ups', 'hosts'], { host, units: [unit] })
    if (index < 0 && firstStage >= 0) draft.append([...stages, firstStage, 'hosts'], host)
  }
}

const ownHostOf = (session: Session) =>
  session.ownHost ?? session.configuration().hosts.find(({ runsHere }) => runsHere)?.name

function likelyLastHost(session: Session): string | undefined {
  const hosts = poweredHosts(session.draft)
  const [configured] = primaryHosts(session.draft)
  return [configured, ownHostOf(session), ...hosts].find((host) => host !== undefined && hosts.includes(host))
}

function setLastHost(draft: Draft, host: string): void {
  if (host !== primaryHosts(draft)[0]) draft.set(['ups', 'primary'], [host])
}

/** Asks how to split the hosts into two shutdown stages. Stages that the user wrote by hand are left unchanged. */
async function chooseStages(session: Session): Promise<Attempt> {
  const { dialogue, draft } = session
  const [hosts, initial] = [poweredHosts(draft), likelyLastHost(session)]
  if (initial === undefined || hasOwnStages(draft)) return { ok: true }
  const ownHost = ownHostOf(session)
  const choices = hosts.map((host) => ({
    value: host,
    label: host,
    hint: host === ownHost ? 'runs the watchdog' : undefined,
  }))
  const message = 'Which host should shut down last and start first?'
  setLastHost(
    draft,
    hosts.length === 1
      ? initial
      : await dialogue.select(message, choices, { option: 'upsLast', initial, unattended: initial }),
  )
  const question = 'Time on battery before shutdown (first for the other hosts, then for the last host)'
  const times = splitList(await dialogue.text(question, { option: 'upsAfter', initial: '5m, 15m', unattended: '' }))
  if (times.length === 0) return { ok: true }
  const [firstMs, lastMs] = times.map(parseDuration)
  if (times.length !== 2 || firstMs === undefined || lastMs === undefined || lastMs < firstMs) {
    return failed('Enter two durations, with the shorter one first (for example, 5m, 15m).')
  }
  const primary = primaryHosts(draft)
  const stages = [
    { name: 'secondaries', after: times[0], hosts: hosts.filter((host) => !primary.includes(host)) },
    { name: 'last', after: times[1], hosts: primary },
  ]
  for (const stage of stages) if (stage.hosts.length > 0) draft.append(['ups', 'stages'], stage)
  return { ok: true }
}

/** Asks how to wake the hosts that would stay off if mains returned before the battery was empty. */
async function askForMacAddresses(session: Session): Promise<Attempt> {
  const { dialogue, draft, surroundings } = session
  const powered = poweredHosts(draft)
  const lacking = session.configuration().hosts.filter(({ name, levels, runsHere }) => {
    const entry = draft.entries(['ups', 'hosts'])[powered.indexOf(name)]
    return (
      entry !== undefined && entry.mac === undefined && entry.startBy === undefined && levels.length === 0 && !runsHere
    )
  })
  if (!dialogue.has('upsWake')) {
    if (lacking.length === 0 || !dialogue.canAsk) return { ok: true }
    const names = list(lacking.map(({ name }) => name))
    dialogue.say(
      'plain',
      `No power device is configured to turn on ${names} when mains power returns. You can use Wake-on-LAN instead if it is enabled in the firmware.`,
    )
  }
  const known = surroundings.macAddresses?.()
  const initial = lacking
    .flatMap(({ name, address }) => (known?.has(address) ? `${name}=${known.get(address)}` : []))
    .join(', ')
  const typed = await dialogue.text('MAC addresses, as HOST=MAC (leave empty for none)', {
    option: 'upsWake',
    initial,
  })
  for (const [host = '', mac] of splitList(typed).map((pair) => pair.split('='))) {
    if (!powered.includes(host) || !macAddress().safeParse(mac).success) {
      return failed(`Enter a comma-separated list of HOST=MAC pairs, such as ${powered[0]}=bc:24:11:00:00:01.`)
    }
    draft.set(['ups', 'hosts', powered.indexOf(host), 'mac'], mac)
  }
  return { ok: true }
}
