import { readDockerHost, resolveDockerHost } from '../../app/images/docker-hosts.ts'
import { findDockerGuests } from '../../app/setup/docker-guests.ts'
import { ensureSshKey } from '../../app/setup/ssh-access.ts'
import { entryName, INVALID_NAME_MESSAGE } from '../../config/values.ts'
import { shellQuote } from '../../core/escape.ts'
import { formatCount } from '../../core/format.ts'
import { DOCKER_URL_FORMS, parseDockerUrl } from '../../core/images/docker-url.ts'
import { SetupAbortedError, splitList } from './dialogue.ts'
import { quotePath, type SetupResult, type SetupSession, setupFailure } from './session.ts'

const DOCKER_HOSTS = ['images', 'dockerHosts']

/** Adds the Docker hosts whose running containers are checked for newer images. */
export async function setUpDocker(session: SetupSession): Promise<void> {
  const { dialogue, draft, installation, cli } = session
  dialogue.print(
    'plain',
    'The watchdog tells you when a running container has a newer image. It only reads, but access to Docker’s socket, also over SSH, is as powerful as root. docs/images.md shows a proxy that allows less.',
  )
  if (dialogue.has('dockerHosts') || !dialogue.canPrompt) {
    for (const entry of splitList(await dialogue.text('Docker hosts', { option: 'dockerHosts' }))) {
      const [, name, url] = /^(.+?)=(.+)$/.exec(entry) ?? []
      const added = name && url ? await addHost(session, name, url) : setupFailure('--docker-hosts: expected NAME=URL.')
      if (!added.ok) throw new SetupAbortedError(added.exit ?? 'unavailable', added.sentence)
    }
  } else await askForHosts(session)
  if (draft.entries(DOCKER_HOSTS).length === 0) return
  // `images check` reads the configuration only if it is named.
  const configFlag = cli.globalOptions().config === undefined ? ` --config ${quotePath(installation.file)}` : ''
  session.suggestedCommands.set(`images check${configFlag}`, 'lists the outdated containers now')
}

async function askForHosts(session: SetupSession): Promise<void> {
  const { dialogue, draft } = session
  const { guests, unreachableClusters } = await findDockerGuests(session.configuration())
  for (const cluster of unreachableClusters)
    dialogue.print('warning', `${cluster} is not responding, so its guests are missing.`)
  if (guests.length === 0) dialogue.print('plain', 'No running guest with the tag `docker` was found.')
  for (const { name, address } of guests) {
    if (draft.entries(DOCKER_HOSTS).some((host) => host.name === name))
      dialogue.print('plain', `${name} is already set up.`)
    else if (await dialogue.confirm(`${name} is tagged \`docker\`. Check its containers?`, true))
      await askForUrl(session, name, `ssh://root@${address ?? name}`)
  }
  for (;;) {
    const name = await dialogue.text('Name of a Docker host to add (leave empty to finish)')
    if (name === '') return
    const problem = findNameProblem(name)
    if (problem === undefined) await askForUrl(session, name, '')
    else dialogue.print('error', problem)
  }
}

async function askForUrl(session: SetupSession, name: string, proposal: string): Promise<void> {
  let url = proposal
  await session.attempt(async () => {
    const question = `Address of ${name} (ssh://USER@HOST, tcp://HOST:PORT or unix:///PATH; empty to skip)`
    url = await session.dialogue.text(question, { initialValue: url })
    return url === '' ? { ok: true } : addHost(session, name, url)
  })
}

function findNameProblem(name: string): string | undefined {
  return entryName().safeParse(name).success ? undefined : `${name}: ${INVALID_NAME_MESSAGE}.`
}

/** Tests the connection, and adds the host or replaces the one with the same name. */
async function addHost(session: SetupSession, name: string, url: string): Promise<SetupResult> {
  const { dialogue, draft, installation } = session
  const nameProblem = findNameProblem(name)
  if (nameProblem !== undefined) return setupFailure(nameProblem)
  const endpoint = parseDockerUrl(url)
  if (endpoint === undefined) return setupFailure(`The address of ${name} must be ${DOCKER_URL_FORMS}.`)
  const configuration = session.configuration()
  const hosts = configuration.images?.dockerHosts ?? []
  const existing = hosts.find((host) => host.name === name)
  const key = endpoint.kind === 'ssh' ? await ensureSshKey(installation, existing?.keyFile) : undefined
  if (key?.ok === false) return key
  if (key !== undefined) installation.ensureStateDirectory(configuration.stateDirectory)
  // `forcedCommand: false` vouches for one login, so it does not carry over to another address.
  const keepsSettings = existing?.url === url || existing?.forcedCommand === true
  const entry = { ...(keepsSettings && existing), name, url, ...(key && { keyFile: key.keyFile }) }
  const result = await readDockerHost(
    resolveDockerHost(entry, configuration),
    new AbortController().signal,
    installation.owner,
  )
  if (!result.ok) {
    if (key !== undefined && result.isKeyRejected) {
      dialogue.print(
        'plain',
        `To let the watchdog log in, run this command on ${name} as the SSH user, then try again:`,
      )
      dialogue.print(
        'copy',
        `mkdir -p ~/.ssh && echo ${shellQuote(`restrict ${key.publicKey}`)} >> ~/.ssh/authorized_keys`,
      )
    }
    return setupFailure(`${name} was not added. ${result.sentence}`, 'unavailable')
  }
  dialogue.print('good', `${name} runs ${formatCount(result.containers.length, 'container')} to check.`)
  if (url.startsWith('unix:') && installation.owner !== undefined)
    dialogue.print(
      'warning',
      'The socket was tested as root. The watchdog’s own user needs access too (docs/images.md).',
    )
  if (existing === undefined) draft.append(DOCKER_HOSTS, entry)
  else draft.set([...DOCKER_HOSTS, hosts.indexOf(existing)], entry)
  return { ok: true }
}
