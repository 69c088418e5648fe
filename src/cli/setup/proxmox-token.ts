import { loadConfiguration } from '../../app/configuration/load.ts'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { parseHostAndPort } from '../../app/setup/certificates.ts'
import {
  type AdminSession,
  createApiCaller,
  type DiscoveredCluster,
  discoverCluster,
} from '../../app/setup/cluster-discovery.ts'
import { findUnusedName } from '../../app/setup/draft.ts'
import { readPendingToken, savePendingToken } from '../../app/setup/pending-token.ts'
import {
  chooseTokenExpiry,
  copyTokenRoles,
  createToken,
  hasToken,
  parseToken,
  readAccessState,
} from '../../app/setup/proxmox-access.ts'
import type { ProxmoxAuth } from '../../clients/proxmox/settings.ts'
import { InMemorySecret } from '../../config/secret.ts'
import type { ProxmoxFeature } from '../../core/audit/access/features.ts'
import { isTokenName, isUserName } from '../../core/audit/access/role-commands.ts'
import { formatTimestamp } from '../../core/checks/backups/calendar.ts'
import { SetupAbortedError, StepSkippedError } from './dialogue.ts'
import { buildAdditiveRoleCommands, grantAsAdministrator } from './privileges.ts'
import { type ConfirmedNode, DEFAULT_ADMINISTRATOR, logIn } from './proxmox-login.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'

const DEFAULT_TOKEN_ID = 'watchdog@pve!watchdog'
const NUMBER_SUFFIX = /-(\d+)$/

type Token = { readonly id: string; readonly secret: string; readonly displacedId?: string }

export type ClusterAccess = {
  readonly survey: DiscoveredCluster
  readonly auth: ProxmoxAuth
  /** The token to store. It is undefined if the configuration already has working credentials. */
  readonly token?: Token
  readonly admin?: AdminSession
  /** The token that had the requested name. It is to be deleted once `token` is in use. */
  readonly displacedId?: string
}

const toTokenAuth = ({ id, secret }: Token): ProxmoxAuth => ({ kind: 'token', id, secret: new InMemorySecret(secret) })

/**
 * Returns the configured cluster that `node` belongs to, if any. A cluster matches if one of its endpoints has the
 * node's address. If `survey` is given, the addresses of all discovered nodes are also compared with the cluster's
 * endpoints and hosts.
 */
export function findConfiguredCluster(
  session: SetupSession,
  node: ConfirmedNode,
  survey?: DiscoveredCluster,
): ConfiguredCluster | undefined {
  const addresses = [parseHostAndPort(node.endpoint.url).host, ...(survey?.nodes.map(({ ip }) => ip) ?? [])]
  const { hosts } = session.configuration()
  return configuredClusters(session.configuration()).find(
    ({ settings }) =>
      settings.endpoints.some(({ url }) => addresses.includes(parseHostAndPort(url).host)) ||
      hosts.some(({ cluster, address }) => cluster === settings.cluster && addresses.includes(address) && survey),
  )
}

/**
 * Obtains an API token that can read the cluster. If possible, it reuses a token from the configuration or from an
 * interrupted setup run. Otherwise it creates a token or asks the user to paste one.
 */
export async function obtainAccess(session: SetupSession, node: ConfirmedNode): Promise<ClusterAccess> {
  const { dialogue, options } = session
  if (!isTokenId(options.tokenId ?? DEFAULT_TOKEN_ID)) {
    throw new SetupAbortedError('usage', `--token-id: expected an ID such as ${DEFAULT_TOKEN_ID}.`)
  }
  const existingAccess = dialogue.hasAnyOption('tokenFile', 'passwordFile', 'replaceToken')
    ? undefined
    : await tryExistingCredentials(session, node)
  if (existingAccess !== undefined) return existingAccess
  let showsMenu = false
  return session.attempt<ClusterAccess>(async () => {
    const password = showsMenu ? undefined : await askForRootPassword(session)
    showsMenu ||= password === ''
    const method = password ? 'root' : await chooseTokenMethod(session)
    if (method === 'skip') throw new StepSkippedError()
    if (method === 'commands') await printTokenCommands(session, suggestTokenId(session, node))
    if (method === 'commands' || method === 'token') return usePastedToken(session, node)
    const name =
      method === 'root'
        ? DEFAULT_ADMINISTRATOR
        : await dialogue.text('Administrator, such as anna@pve', { option: 'admin' })
    const login = await logIn(session, node.endpoint, name, password || undefined)
    return login.ok ? obtainTokenAsAdmin(session, node, login.admin) : login
  })
}

/**
 * Asks for the root password, since logging in as root is the most common way to create the API token. Returns
 * undefined if prompting is not possible or the command-line options already specify how to obtain the token.
 */
async function askForRootPassword({ dialogue }: SetupSession): Promise<string | undefined> {
  if (!dialogue.canPrompt || dialogue.hasAnyOption('tokenFile', 'admin', 'passwordFile')) return undefined
  dialogue.print('plain', 'Log in once to create an API token for the watchdog. The password will not be stored.')
  return dialogue.secret(`Password for ${DEFAULT_ADMINISTRATOR} (Enter for other ways to get a token)`)
}

async function chooseTokenMethod({ dialogue }: SetupSession) {
  if (dialogue.has('tokenFile')) return 'token'
  if (dialogue.has('admin')) return 'other'
  if (dialogue.has('passwordFile')) return 'root'
  if (!dialogue.canPrompt) {
    const sentence =
      'The watchdog needs an API token. Pass one with --token-file, or pass an administrator’s password with --password-file to create it.'
    throw new SetupAbortedError('usage', sentence)
  }
  return dialogue.select('The watchdog needs an API token. How do you want to provide one?', [
    { value: 'commands', label: 'Show the commands to create it on a node' },
    { value: 'token', label: 'Paste a token that I already have' },
    { value: 'other', label: 'Log in once as another administrator to create it' },
    { value: 'root', label: `Log in once as ${DEFAULT_ADMINISTRATOR} to create it` },
    { value: 'skip', label: 'Skip this step' },
  ])
}

async function tryExistingCredentials(session: SetupSession, node: ConfirmedNode): Promise<ClusterAccess | undefined> {
  const configuredAuth = findConfiguredCluster(session, node)?.settings.auth
  const pendingToken = readPendingToken(session.installation)
  const candidates = [
    ...(configuredAuth === undefined ? [] : [{ auth: configuredAuth, token: undefined }]),
    ...(pendingToken?.fingerprint === node.fingerprint
      ? [{ auth: toTokenAuth(pendingToken), token: pendingToken }]
      : []),
  ]
  for (const { auth, token } of candidates) {
    const result = await discoverCluster(createApiCaller(node.endpoint, auth))
    if (!result.ok) continue
    if (token !== undefined)
      session.dialogue.print('good', `Continuing with the token ${token.id} from the previous run.`)
    return { survey: result.survey, auth, token }
  }
  return undefined
}

/** Returns the ID for a token that the user creates. A replacement needs a new name, because both exist for a while. */
function suggestTokenId(session: SetupSession, node: ConfirmedNode): string {
  const { tokenId, replaceToken } = session.options
  const auth = findConfiguredCluster(session, node)?.settings.auth
  if (replaceToken !== true || auth?.kind !== 'token' || (tokenId ?? auth.id) !== auth.id)
    return tokenId ?? DEFAULT_TOKEN_ID
  const [, number = 1] = NUMBER_SUFFIX.exec(auth.id) ?? []
  return `${auth.id.replace(NUMBER_SUFFIX, '')}-${Number(number) + 1}`
}

async function printTokenCommands(session: SetupSession, id: string): Promise<void> {
  const { dialogue } = session
  const major = await dialogue.select('Which version of Proxmox VE do the nodes run?', [
    { value: '9', label: '9' },
    { value: '8', label: '8 or 7' },
  ])
  dialogue.print('plain', 'Run these commands as root on a node. The token secret is shown as "value" in the output.')
  dialogue.print('copy', buildAdditiveRoleCommands(id, getDefaultFeatures(session), Number(major)))
}

async function usePastedToken(session: SetupSession, node: ConfirmedNode): Promise<SetupResult<ClusterAccess>> {
  const { dialogue, options } = session
  const isFromFile = dialogue.has('tokenFile')
  const parsed = parseToken(await dialogue.secret('Token secret', { option: 'tokenFile' }))
  if (parsed === undefined)
    return setupFailure('That is not a valid token secret. A secret looks like 01234567-89ab-cdef-0123-456789abcdef.')
  const knownId = parsed.id ?? options.tokenId ?? (isFromFile ? DEFAULT_TOKEN_ID : undefined)
  const token = {
    id: knownId ?? (await dialogue.text('Token ID', { initialValue: suggestTokenId(session, node) })),
    secret: parsed.secret,
  }
  if (!isTokenId(token.id)) return setupFailure(`A token ID looks like ${DEFAULT_TOKEN_ID}.`)
  return tryToken(session, node, token)
}

async function tryToken(session: SetupSession, node: ConfirmedNode, token: Token): Promise<SetupResult<ClusterAccess>> {
  const auth = toTokenAuth(token)
  const result = await discoverCluster(createApiCaller(node.endpoint, auth))
  if (result.ok) {
    savePendingToken(session.installation, { ...token, cluster: result.survey.name, fingerprint: node.fingerprint })
    return { ok: true, survey: result.survey, auth, token }
  }
  if (result.code === 'unauthorized') {
    const remedy =
      'Check its ID and secret, and make sure that the token and its user are enabled and have not expired.'
    return setupFailure(`Proxmox rejected the token ${token.id}. ${remedy}`, 'noPermission')
  }
  if (result.code !== 'forbidden') return result
  const [user, name] = token.id.split('!')
  const remedy = `\`proxmox-watchdog proxmox role --user ${user} --token ${name}\` prints the commands that grant its privileges.`
  return setupFailure(
    `The token ${token.id} does not have permission to read the cluster status. ${remedy}`,
    'noPermission',
  )
}

async function obtainTokenAsAdmin(
  session: SetupSession,
  node: ConfirmedNode,
  admin: AdminSession,
): Promise<SetupResult<ClusterAccess>> {
  const result = await discoverCluster(admin.call)
  if (!result.ok) return adminErrorToSetupFailure(admin, result)
  const { survey } = result
  const isAccepted = async (auth: ProxmoxAuth) =>
    (await createApiCaller(node.endpoint, auth)({ method: 'GET', path: '/version' })).ok
  const { tokenId, replaceToken = false } = session.options
  // Reuse a working token instead of replacing it, so that the existing configuration keeps working if the user cancels
  // setup later.
  const matchesRequestedId = (id: string | undefined) => tokenId === undefined || tokenId === id
  const configuredAuth = findConfiguredCluster(session, node, survey)?.settings.auth
  const configuredId = configuredAuth?.kind === 'token' ? configuredAuth.id : undefined
  if (
    !replaceToken &&
    configuredAuth !== undefined &&
    matchesRequestedId(configuredId) &&
    (await isAccepted(configuredAuth))
  ) {
    return { ok: true, survey, auth: configuredAuth, admin }
  }
  const replacedId = replaceToken ? configuredId : undefined
  // The watchdog keeps its token until it has loaded the new one, so the two cannot have the same name.
  const needsNewName = replacedId !== undefined && matchesRequestedId(replacedId)
  const pendingToken = readPendingToken(session.installation)
  const isUsable =
    pendingToken?.cluster === survey.name &&
    pendingToken.id !== replacedId &&
    (needsNewName || matchesRequestedId(pendingToken.id) || (replaceToken && pendingToken.displacedId === tokenId)) &&
    (await isAccepted(toTokenAuth(pendingToken)))
  if (isUsable) session.dialogue.print('good', `Continuing with the token ${pendingToken.id} from the previous run.`)
  const tokenResult: SetupResult<{ token: Token }> = isUsable
    ? { ok: true, token: pendingToken }
    : await createOrReplaceToken(session, admin, survey, tokenId ?? configuredId ?? DEFAULT_TOKEN_ID, needsNewName)
  if (!tokenResult.ok) return tokenResult
  const { token } = tokenResult
  savePendingToken(session.installation, { ...token, cluster: survey.name, fingerprint: node.fingerprint })
  // The old token may have roles that its owner chose. The new token of the same user gets those instead of ours.
  const isSameUser = replacedId !== undefined && replacedId.split('!')[0] === token.id.split('!')[0]
  const copied = isSameUser ? await copyTokenRoles(admin.call, replacedId, token.id) : ({ ok: true, count: 0 } as const)
  const grantResult =
    copied.ok && copied.count === 0
      ? await grantAsAdministrator(session, admin, token.id, getDefaultFeatures(session), survey.major)
      : copied
  if (!grantResult.ok) return adminErrorToSetupFailure(admin, grantResult)
  const accessResult = await tryToken(session, node, token)
  // The owner may have cancelled the previous run in order to keep the old token, so that run's consent does not count.
  const displacedId = isUsable && !replaceToken ? undefined : token.displacedId
  return accessResult.ok ? { ...accessResult, admin, displacedId } : accessResult
}

/** Creates a token under a free name. If it replaces the one that has the requested name, that one is not deleted yet. */
async function createOrReplaceToken(
  session: SetupSession,
  admin: AdminSession,
  survey: DiscoveredCluster,
  requestedId: string,
  needsNewName: boolean,
): Promise<SetupResult<{ token: Token }>> {
  const { dialogue } = session
  const result = await readAccessState(admin.call)
  if (!result.ok) return adminErrorToSetupFailure(admin, result)
  const freeId = findUnusedName(needsNewName ? requestedId.replace(NUMBER_SUFFIX, '') : requestedId, (id) =>
    hasToken(result.state, id),
  )
  const existsMessage = `The token ${requestedId} already exists, and Proxmox cannot show its secret again.`
  let method = needsNewName || freeId === requestedId ? 'new' : dialogue.has('replaceToken') ? 'replace' : undefined
  if (method === undefined && !dialogue.canPrompt) {
    const remedy = `Pass the secret with --token-file, create another token with --token-id '${freeId}', or pass --replace-token.`
    throw new SetupAbortedError('usage', `${existsMessage} ${remedy}`)
  }
  method ??= await dialogue.select(existsMessage, [
    { value: 'new', label: `Keep it, and create ${freeId}` },
    { value: 'replace', label: `Replace it with ${freeId}`, hint: 'anything still using it will lose access' },
  ])
  const expireS = await chooseTokenExpiry(admin.call, survey.nodes.find(({ local }) => local)?.name)
  const created = await createToken(admin.call, result.state, freeId, expireS)
  if (!created.ok) return adminErrorToSetupFailure(admin, created)
  dialogue.print('good', `Created the token ${freeId}.`)
  if (expireS !== undefined) {
    const notice = `It expires on ${formatTimestamp(expireS)}, because the token policy in Proxmox requires an expiry.`
    dialogue.print('plain', `${notice} The watchdog will warn you before then.`)
  }
  const displacedId = method === 'replace' ? requestedId : undefined
  return { ok: true, token: { id: freeId, secret: created.secret, displacedId } }
}

function adminErrorToSetupFailure(admin: AdminSession, failure: { readonly sentence: string; readonly code?: string }) {
  if (failure.code !== 'forbidden') return setupFailure(failure.sentence, 'unavailable')
  return setupFailure(`${failure.sentence} ${admin.user} needs the Administrator role on /.`, 'noPermission')
}

function isTokenId(id: string): boolean {
  const [user = '', name = '', ...rest] = id.split('!')
  return isUserName(user) && isTokenName(name) && rest.length === 0
}

/** Returns the features that are enabled for every cluster by default, except those that the owner has declined. */
function getDefaultFeatures({ options, draft }: SetupSession): readonly ProxmoxFeature[] {
  const text = `proxmox: [{ endpoints: [{ url: "https://pve:8006" }], token: { id: ${DEFAULT_TOKEN_ID}, secret: { env: TOKEN } } }]`
  const loaded = loadConfiguration({ text, env: {} })
  const features = (loaded.ok ? configuredClusters(loaded.configuration)[0]?.features : undefined) ?? ['views']
  const usesAgents = (options.agentPrivileges ?? draft.get(['guests', 'agentPrivileges'])) !== false
  return features.filter((feature) => usesAgents || feature !== 'agent')
}
