import { stageSentence } from '../../api/words/ups-plan.ts'
import { parseAddress } from '../../app/setup/certificates.ts'
import { freeName } from '../../app/setup/draft.ts'
import { type ListedUps, listUpsUnits, tryUpsLogin } from '../../app/setup/ups-server.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { entryName, parseDuration } from '../../config/values.ts'
import { durationText } from '../../core/phrase.ts'
import { StepSkipped, splitList } from './dialogue.ts'
import { type Attempt, failed, type Session } from './session.ts'

const UPSD_PORT = 3493

/** Adds a UPS, the hosts that it powers, and the stages in which they shut down. */
export async function setUpUps(session: Session): Promise<void> {
  const { name } = await session.attempt(() => addUnit(session))
  await session.attempt(() => addHosts(session, name))
  await session.attempt(() => chooseStages(session))
}

function describeUps({ description, variables }: ListedUps): string {
  const [charge, runtime] = [variables['battery.charge'], Number(variables['battery.runtime'])]
  const parts = [
    variables['device.model'] ?? variables['ups.model'] ?? description,
    charge && `${Math.round(Number(charge))} % charged`,
    runtime > 0 && `${durationText(runtime * 1000)} of battery`,
  ]
  return parts.filter(Boolean).join(', ')
}

async function addUnit(session: Session): Promise<Attempt<{ name: string }>> {
  const { dialogue, draft } = session
  const message = 'Address of the NUT server (upsd) of your UPS (Enter skips this step)'
  const isWanted = (['upsName', 'upsUser', 'upsHosts', 'upsLast', 'upsAfter'] as const).some((option) =>
    dialogue.has(option),
  )
  const typed = await dialogue.text(message, { option: 'ups', unattended: isWanted ? undefined : '' })
  if (typed === '') throw new StepSkipped()
  const address = parseAddress(typed)
  if (address === undefined) return failed('That is not an address. Enter one such as 192.168.1.10.')
  const { host, port = UPSD_PORT } = address
  const listed = await listUpsUnits(host, port)
  if (!listed.ok)
    return failed(`${listed.sentence} Check the address, and the LISTEN line in its upsd.conf.`, 'unavailable')
  const [first, second] = listed.value
  if (first === undefined) return failed(`upsd at ${host} has no UPS. Add one to its ups.conf.`, 'unavailable')
  const choices = listed.value.map((unit) => ({ value: unit.upsName, label: unit.upsName, hint: describeUps(unit) }))
  const isObvious = second === undefined && !dialogue.has('upsName')
  const upsName = isObvious ? first.upsName : await dialogue.select('Which UPS?', choices, { option: 'upsName' })
  const unit = listed.value.find((each) => each.upsName === upsName) ?? first
  if (unit.variables['ups.status'] === undefined) {
    return failed(
      `upsd has no readings of ${upsName}. Check that its driver runs: upsc ${upsName}@${host}`,
      'unavailable',
    )
  }
  dialogue.say('good', `Found ${upsName}: ${describeUps(unit)}.`)

  if (dialogue.canAsk) dialogue.say('plain', 'With a login, upsd waits for the hosts before the UPS turns off.')
  const username = await dialogue.text('A user of upsd (Enter for none)', { option: 'upsUser', unattended: '' })
  const password =
    username === '' ? '' : await dialogue.secret(`Password of ${username}`, { option: 'upsPasswordFile' })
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

/** Adds hosts to a UPS. Those that it already powers are kept. */
async function addHosts(session: Session, unit: string): Promise<Attempt> {
  const { dialogue, draft } = session
  const { hosts, proxmox } = session.configuration()
  const nodes = hosts.filter(({ cluster }) => proxmox.some((each) => each.cluster === cluster)).map(({ name }) => name)
  if (nodes.length === 0) {
    dialogue.say(
      'warning',
      'The UPS is only watched, because hosts are shut down through Proxmox, which is not set up.',
    )
    return { ok: true }
  }
  const powered = draft.entries(['ups', 'hosts'])
  const unitsOf = (name: string) => (powered.find(({ host }) => host === name)?.units ?? []) as readonly string[]
  const initial = nodes.filter((name) => unitsOf(name).length === 0 || unitsOf(name).includes(unit))
  const choices = nodes.map((name) => ({ value: name, label: name }))
  const chosen = await dialogue.multiselect(`Which hosts does ${unit} power?`, choices, {
    option: 'upsHosts',
    initial,
    unattended: initial,
  })
  const stages = ['ups', draft.get(['ups', 'phases']) === undefined ? 'stages' : 'phases']
  const firstStage = draft.entries(stages).findIndex((stage) => Array.isArray(stage.hosts) && stage.hosts.length > 0)
  for (const host of chosen.filter((name) => !unitsOf(name).includes(unit))) {
    const index = powered.findIndex((entry) => entry.host === host)
    if (index >= 0) draft.append(['ups', 'hosts', index, 'units'], unit)
    else draft.append(['ups', 'hosts'], { host, units: [unit] })
    if (index < 0 && firstStage >= 0) draft.append([...stages, firstStage, 'hosts'], host)
  }
  return { ok: true }
}

/** Proposes two stages. Stages that the owner has written are only shown. */
async function chooseStages(session: Session): Promise<Attempt> {
  const { dialogue, draft } = session
  const hosts = draft.entries(['ups', 'hosts']).map(({ host }) => String(host))
  const show = () =>
    dialogue.say(
      'plain',
      ['On battery:', ...(session.configuration().ups?.policy.stages.map(stageSentence) ?? [])].join('\n'),
    )
  if (hosts.length === 0) return { ok: true }
  if ((draft.get(['ups', 'stages']) ?? draft.get(['ups', 'phases'])) !== undefined) {
    show()
    return { ok: true }
  }
  const { ownHost = session.configuration().hosts.find(({ runsHere }) => runsHere)?.name } = session
  const [configured] = (draft.get(['ups', 'primary']) ?? []) as readonly string[]
  const initial = [configured, ownHost, ...hosts].find((host) => host !== undefined && hosts.includes(host))
  const choices = hosts.map((host) => ({
    value: host,
    label: host,
    hint: host === ownHost ? 'runs the watchdog' : undefined,
  }))
  const message = 'Which host shuts down last, and starts first?'
  const last =
    hosts.length === 1
      ? initial
      : await dialogue.select(message, choices, { option: 'upsLast', initial, unattended: initial })
  if (last !== configured) draft.set(['ups', 'primary'], [last])
  if (!dialogue.has('upsAfter')) {
    show()
    if (
      await dialogue.confirm('Use these stages? They begin sooner if the battery would not last.', true, {
        unattended: true,
      })
    )
      return { ok: true }
  }
  const question = 'Time on battery until the others shut down, and until the last one does'
  const times = splitList(await dialogue.text(question, { option: 'upsAfter', initial: '5m, 15m' }))
  const [firstMs, lastMs] = times.map(parseDuration)
  if (times.length !== 2 || firstMs === undefined || lastMs === undefined || lastMs < firstMs) {
    return failed('Two durations are expected, the shorter one first, such as 5m, 15m.')
  }
  const primary = draft.get(['ups', 'primary']) as readonly string[]
  const stages = [
    { name: 'secondaries', after: times[0], hosts: hosts.filter((host) => !primary.includes(host)) },
    { name: 'last', after: times[1], hosts: primary },
  ]
  for (const stage of stages) if (stage.hosts.length > 0) draft.append(['ups', 'stages'], stage)
  show()
  return { ok: true }
}
