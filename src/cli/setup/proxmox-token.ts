import { loadConfiguration } from '../../app/configuration/load.ts'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured.ts'
import { hostAndPortOf } from '../../app/setup/certificates.ts'
import { type AdminSession, type ClusterSurvey, callerOf, surveyCluster } from '../../app/setup/cluster-survey.ts'
import { freeName } from '../../app/setup/draft.ts'
import { keepPendingToken, readPendingToken } from '../../app/setup/pending-token.ts'
import { createToken, hasToken, parseToken, readAccessState } from '../../app/setup/proxmox-access.ts'
import type { ProxmoxAuth } from '../../clients/proxmox/settings.ts'
import { InMemorySecret } from '../../config/secret.ts'
import type { ProxmoxFeature } from '../../core/audit/access/features.ts'
import { isTokenName, isUserName } from '../../core/audit/access/role-commands.ts'
import { SetupStopped, StepSkipped } from './dialogue.ts'
import { commandsThatOnlyAdd, grantAsAdministrator } from './privileges.ts'
import { type ConfirmedNode, DEFAULT_ADMINISTRATOR, logIn } from './proxmox-login.ts'
import { type Attempt, failed, type Session } from './session.ts'

const DEFAULT_TOKEN_ID = 'watchdog@pve!watchdog'

type Token = { readonly id: string; readonly secret: string }

export type ClusterAccess = {
  readonly survey: ClusterSurvey
  readonly auth: ProxmoxAuth
  /** The token to store. It is undefined if the configuration already has working credentials. */
  readonly token?: Token
  readonly admin?: AdminSession
}

const authOf = ({ id, secret }: Token): ProxmoxAuth => ({ kind: 'token', id, secret: new InMemorySecret(secret) })

/**
 * Returns the configured cluster that has an endpoint at the confirmed address or at the address of any surveyed node.
 */
export function findConfiguredCluster(
  session: Session,
  node: ConfirmedNode,
  survey?: ClusterSurvey,
): ConfiguredCluster | undefined {
  const addresses = [hostAndPortOf(node.endpoint.url).host, ...(survey?.nodes.map(({ ip }) => ip) ?? [])]
  const { hosts } = session.configuration()
  return configuredClusters(session.configuration()).find(
    ({ settings }) =>
      settings.endpoints.some(({ url }) => addresses.includes(hostAndPortOf(url).host)) ||
      hosts.some(({ cluster, address }) => cluster === settings.cluster && addresses.includes(address) && survey),
  )
}

/**
 * Obtains a token that can read the cluster. The token may come from the configuration or from an interrupted run, or
 * it may be pasted by the user or newly created.
 */
export async function obtainAccess(session: Session, node: ConfirmedNode): Promise<ClusterAccess> {
  const { dialogue, options } = session
  if (!isTokenId(options.tokenId ?? DEFAULT_TOKEN_ID)) {
    throw new SetupStopped('usage', `--token-id: expected an ID such as ${DEFAULT_TOKEN_ID}.`)
  }
  const known = dialogue.hasAny('tokenFile', 'passwordFile') ? undefined : await reuseAccess(session, node)
  if (known !== undefined) return known
  let showsMenu = false
  return session.attempt<ClusterAccess>(async () => {
    const password = showsMenu ? undefined : await askForRootPassword(session)
    showsMenu ||= password === ''
    const way = password ? 'root' : await chooseWay(session)
    if (way === 'skip') throw new StepSkipped()
    if (way === 'commands') await printTokenCommands(session)
    if (way === 'commands' || way === 'token') return usePastedToken(session, node)
    const name =
      way === 'root'
        ? DEFAULT_ADMINISTRATOR
        : await dialogue.text('Administrator, such as anna@pve', { option: 'admin' })
    const login = await logIn(session, node.endpoint, name, password || undefined)
    return login.ok ? useAdministrator(session, node, login.admin) : login
  })
}

/**
 * Asks for the root password, which is how most users create the token. Returns undefined if the command-line options
 * already select a method.
 */
async function askForRootPassword({ dialogue }: Session): Promise<string | undefined> {
  if (!dialogue.canAsk || dialogue.hasAny('tokenFile', 'admin', 'passwordFile')) return undefined
  dialogue.say('plain', 'Log in once to create an API token for the watchdog. The password will not be stored.')
  return dialogue.secret(`Password for ${DEFAULT_ADMINISTRATOR} (Enter for other ways to get a token)`)
}

async function chooseWay({ dialogue }: Session) {
  if (dialogue.has('tokenFile')) return 'token'
  if (dialogue.has('admin')) return 'other'
  if (dialogue.has('passwordFile')) return 'root'
  if (!dialogue.canAsk) {
    const sentence =
      'The watchdog needs an API token. Pass one with --token-file, or pass an administrator’s password with --password-file to create it.'
    throw new SetupStopped('usage', sentence)
  }
  return dialogue.select('The watchdog needs an API token. How do you want to provide one?', [
    { value: 'commands', label: 'Show the commands to create it on a node' },
    { value: 'token', label: 'Paste a token that I already have' },
    { value: 'other', label: 'Log in once as another administrator to create it' },
    { value: 'root', label: `Log in once as ${DEFAULT_ADMINISTRATOR} to create it` },
    { value: 'skip', label: 'Skip this step' },
  ])
}

async function reuseAccess(session: Session, node: ConfirmedNode): Promise<ClusterAccess | undefined> {
  const configured = findConfiguredCluster(session, node)?.settings.auth
  const pending = readPendingToken(session.installation)
  const candidates = [
    ...(configured === undefined ? [] : [{ auth: configured, token: undefined }]),
    ...(pending?.fingerprint === node.fingerprint ? [{ auth: authOf(pending), token: pending }] : []),
  ]
  for (const { auth, token } of candidates) {
    const read = await surveyCluster(callerOf(node.endpoint, auth))
    if (!read.ok) continue
    if (token !== undefined)
      session.dialogue.say('good', `Continuing with the token ${token.id} from the previous run.`)
    return { survey: read.survey, auth, token }
  }
  return undefined
}

async function printTokenCommands({ dialogue, options }: Session): Promise<void> {
  const major = await dialogue.select('Which version of Proxmox VE do the nodes run?', [
    { value: '9', label: '9' },
    { value: '8', label: '8 or 7' },
  ])
  dialogue.say('plain', 'Run these commands as root on a node. The token secret is shown as "value" in the output.')
  dialogue.say('copy', commandsThatOnlyAdd(options.tokenId ?? DEFAULT_TOKEN_ID, basicFeatures(), Number(major)))
}

async function usePastedToken(session: Session, node: ConfirmedNode): Promise<Attempt<ClusterAccess>> {
  const { dialogue, options } = session
  const isFromFile = dialogue.has('tokenFile')
  const parsed = parseToken(await dialogue.secret('Token secret', { option: 'tokenFile' }))
  if (parsed === undefined)
    return failed('That is not a valid token secret. A secret looks like 01234567-89ab-cdef-0123-456789abcdef.')
  const named = parsed.id ?? options.tokenId ?? (isFromFile ? DEFAULT_TOKEN_ID : undefined)
  const token = {
    id: named ?? (await dialogue.text('Token ID', { initial: DEFAULT_TOKEN_ID })),
    secret: parsed.secret,
  }
  if (!isTokenId(token.id)) return failed(`A token ID looks like ${DEFAULT_TOKEN_ID}.`)
  return tryToken(session, node, token)
}

async function tryToken(session: Session, node: ConfirmedNode, token: Token): Promise<Attempt<ClusterAccess>> {
  const auth = authOf(token)
  const read = await surveyCluster(callerOf(node.endpoint, auth))
  if (read.ok) {
    keepPendingToken(session.installation, { ...token, cluster: read.survey.name, fingerprint: node.fingerprint })
    return { ok: true, survey: read.survey, auth, token }
  }
  if (read.code === 'unauthorized') {
    const remedy =
      'Check its ID and secret, and make sure that the token and its user are enabled and have not expired.'
    return failed(`Proxmox rejected the token ${token.id}. ${remedy}`, 'noPermission')
  }
  if (read.code !== 'forbidden') return read
  const [user, name] = token.id.split('!')
  const remedy = `\`proxmox-watchdog proxmox role --user ${user} --token ${name}\` prints the commands that grant its privileges.`
  return failed(`The token ${token.id} does not have permission to read the cluster status. ${remedy}`, 'noPermission')
}

async function useAdministrator(
  session: Session,
  node: ConfirmedNode,
  admin: AdminSession,
): Promise<Attempt<ClusterAccess>> {
  const read = await surveyCluster(admin.call)
  if (!read.ok) return refusedTo(admin, read)
  const { survey } = read
  const works = async (auth: ProxmoxAuth) =>
    (await callerOf(node.endpoint, auth)({ method: 'GET', path: '/version' })).ok
  const { tokenId } = session.options
  // A working token is never replaced, because it must keep working if the user cancels this run later.
  const isWanted = (id: string | undefined) => tokenId === undefined || tokenId === id
  const configured = findConfiguredCluster(session, node, survey)?.settings.auth
  const configuredId = configured?.kind === 'token' ? configured.id : undefined
  if (configured !== undefined && isWanted(configuredId) && (await works(configured))) {
    return { ok: true, survey, auth: configured, admin }
  }
  const pending = readPendingToken(session.installation)
  const isUsable = pending?.cluster === survey.name && isWanted(pending.id) && (await works(authOf(pending)))
  if (isUsable) session.dialogue.say('good', `Continuing with the token ${pending.id} from the previous run.`)
  const made = isUsable
    ? { ok: true as const, token: pending }
    : await makeToken(session, admin, tokenId ?? configuredId ?? DEFAULT_TOKEN_ID)
  if (!made.ok) return made
  const { token } = made
  keepPendingToken(session.installation, { ...token, cluster: survey.name, fingerprint: node.fingerprint })
  const granted = await grantAsAdministrator(session, admin, token.id, basicFeatures(), survey.major)
  if (!granted.ok) return refusedTo(admin, granted)
  const tried = await tryToken(session, node, token)
  return tried.ok ? { ...tried, admin } : tried
}

async function makeToken(session: Session, admin: AdminSession, wanted: string): Promise<Attempt<{ token: Token }>> {
  const { dialogue } = session
  const read = await readAccessState(admin.call)
  if (!read.ok) return refusedTo(admin, read)
  const free = freeName(wanted, (id) => hasToken(read.state, id))
  const exists = `The token ${wanted} already exists, and Proxmox cannot show its secret again.`
  let way = free === wanted ? 'new' : dialogue.take('replaceToken') ? 'replace' : undefined
  if (way === undefined && !dialogue.canAsk) {
    const remedy = `Pass it with --token-file, create another with --token-id '${free}', or pass --replace-token.`
    throw new SetupStopped('usage', `${exists} ${remedy}`)
  }
  way ??= await dialogue.select(exists, [
    { value: 'new', label: `Keep it, and create ${free}` },
    { value: 'replace', label: 'Replace it', hint: 'anything still using it will lose access' },
  ])
  const id = way === 'new' ? free : wanted
  const created = await createToken(admin.call, read.state, id, way === 'replace')
  if (!created.ok) return refusedTo(admin, created)
  dialogue.say('good', `Created the token ${id}.`)
  return { ok: true, token: { id, secret: created.secret } }
}

function refusedTo(admin: AdminSession, failure: { readonly sentence: string; readonly code?: string }) {
  if (failure.code !== 'forbidden') return failed(failure.sentence, 'unavailable')
  return failed(`${failure.sentence} ${admin.user} needs the Administrator role on /.`, 'noPermission')
}

function isTokenId(id: string): boolean {
  const [user = '', name = '', ...rest] = id.split('!')
  return isUserName(user) && isTokenName(name) && rest.length === 0
}

/** Returns the features that are enabled for every cluster by default. */
function basicFeatures(): readonly ProxmoxFeature[] {
  const text = `proxmox: [{ endpoints: [{ url: "https://pve:8006" }], token: { id: ${DEFAULT_TOKEN_ID}, secret: { env: TOKEN } } }]`
  const loaded = loadConfiguration({ text, env: {} })
  return (loaded.ok ? configuredClusters(loaded.configuration)[0]?.features : undefined) ?? ['views']
}
