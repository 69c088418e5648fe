import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer, isIP } from 'node:net'
import { listAccounts, validateCredentials } from '../../app/access/manage-accounts.ts'
import type { Configuration } from '../../config/configuration.ts'
import { readVariable } from '../../config/environment/variables.ts'
import { formatList } from '../../core/format.ts'
import { isLoopback } from '../../core/loopback.ts'
import { SetupAbortedError } from './dialogue.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'
import { findLoneNode } from './ssh.ts'

const DEFAULT_USER = 'admin'
const [LOOPBACK, ANY_ADDRESS] = ['127.0.0.1', '0.0.0.0']
const MAX_PORTS_TRIED = 20
const ACCESS_HINTS = {
  login: 'login required',
  local: 'the metrics need no login',
  everybody: 'anyone can read without a login',
} as const

/**
 * Asks for a web UI account and whether the web UI should be reachable from the network. The account is not created
 * until the changes are saved.
 */
export async function setUpWebUi(session: SetupSession): Promise<void> {
  const { dialogue, draft, options } = session
  const { http, stateDirectory } = session.configuration()
  const accounts = existsSync(stateDirectory) ? listAccounts(stateDirectory, 'user') : undefined
  const users = accounts?.ok ? accounts.value.map(({ name }) => name) : []
  if (users.length > 0) dialogue.print('plain', `Existing logins: ${formatList(users)}.`)
  await session.attempt(() => askForLogin(session, users))

  const hasLogin = session.login !== undefined || users.length > 0 || (http.proxy ?? http.openId) !== undefined
  const listenAddress = isIP(options.listen ?? '') === 0 ? undefined : dialogue.consumeOption('listen')
  const currentScope = isLoopback(http.listen) ? 'local' : 'network'
  // A value that the owner has written stays, such as that for a wall display, so the choice must not promise more.
  const isReadChosen =
    draft.get(['http', 'read']) !== undefined || readVariable(session.cli.env, 'HTTP_READ') !== undefined
  const choices = [
    { value: 'network', label: 'Every machine on my network', hint: ACCESS_HINTS[isReadChosen ? http.read : 'login'] },
    { value: 'local', label: 'Only this machine' },
  ] as const
  const initialValue = session.installation.original === undefined ? 'network' : currentScope
  const question = { option: 'listen', initialValue, unattendedDefault: currentScope } as const
  const askForScope = async () => {
    if (!hasLogin && !dialogue.has('listen')) return currentScope
    if (dialogue.has('listen') || !dialogue.canPrompt || !isNewContainerOnLoneNode(session))
      return dialogue.select('Who should be able to reach the web page?', choices, question)
    dialogue.print(
      'plain',
      `This container has no browser, so every machine on your network can reach the page, with a login. To change that, run: ${session.command('setup page --listen local')}`,
    )
    return 'network'
  }
  const isScopeChosen = listenAddress !== undefined || dialogue.has('listen') || dialogue.canPrompt
  const scope = listenAddress ?? (await askForScope())
  const listen =
    scope === currentScope ? http.listen : scope === 'local' ? LOOPBACK : scope === 'network' ? ANY_ADDRESS : scope
  if (listen !== http.listen) draft.set(['http', 'listen'], listen)
  if (currentScope === 'local' && !isLoopback(listen) && !hasLogin)
    throw new SetupAbortedError(
      'usage',
      'Network access to the web page requires a login. Create one with --page-password-file.',
    )
  if (isScopeChosen && hasLogin && !isLoopback(listen)) {
    if (!isReadChosen) requireLogin(session)
    else if (http.read !== 'login')
      dialogue.print('warning', `You have set http.read to ${http.read}, and it stays: ${ACCESS_HINTS[http.read]}.`)
  }
  if (options.pagePort !== undefined) draft.set(['http', 'port'], options.pagePort)
}

/** Closes the metrics too, which name the hosts and the guests. */
function requireLogin(session: SetupSession): void {
  session.draft.set(['http', 'read'], 'login')
  session.dialogue.print(
    'plain',
    `Prometheus will need a token too, and gets HTTP 401 without one. Create it with \`${session.command('tokens add prometheus')}\`, and add \`authorization: { credentials_file: FILE }\` to each of its jobs.`,
  )
}

/** This is the installation that `deploy/lxc/install.sh` makes on a single node. */
function isNewContainerOnLoneNode(session: SetupSession): boolean {
  const { installation, environment } = session
  return (
    installation.original === undefined &&
    environment.machine.guest === 'container' &&
    findLoneNode(session) !== undefined
  )
}

async function askForLogin(session: SetupSession, users: readonly string[]): Promise<SetupResult> {
  const { dialogue, options } = session
  const isScripted = dialogue.has('pagePasswordFile')
  const isOptional = users.length > 0 || dialogue.hasAnyOption('listen', 'pageUrl')
  const promptsForName = users.length > 0 && !isScripted && dialogue.canPrompt
  const name =
    options.pageUser ??
    (promptsForName ? await dialogue.text('Login name to add or change (Enter to skip)') : DEFAULT_USER)
  if (name === '') return { ok: true }
  const message = `Choose a password for the login ${name} (Enter to skip)`
  const password = await dialogue.secret(message, {
    option: 'pagePasswordFile',
    unattendedDefault: isOptional ? '' : undefined,
  })
  if (password === '') return { ok: true }
  const problem = validateCredentials(name, password)
  if (problem !== undefined) return setupFailure(problem.sentence)
  if (!isScripted && (await dialogue.secret('Repeat the password')) !== password)
    return setupFailure('The passwords do not match.')
  session.login = { name, password }
  return { ok: true }
}

/** Selects the next free port for a new installation if another program is using the default port. */
export async function chooseFreePort(session: SetupSession): Promise<void> {
  const { listen, port } = session.configuration().http
  for (let next = port; next < port + MAX_PORTS_TRIED; next++) {
    const server = createServer().listen(next, listen)
    const error = await once(server, 'listening').then(
      () => undefined,
      (reason: NodeJS.ErrnoException) => reason,
    )
    await new Promise((resolve) => server.close(resolve))
    if (error?.code === 'EADDRINUSE') continue
    if (next !== port) session.draft.set(['http', 'port'], next)
    return
  }
}

/**
 * Writes `http.url`, so that messages have links. It follows the address and port, unless the user chose another URL. A
 * page that only this machine can reach gets none, because the links would not work.
 */
export function setPageUrl(session: SetupSession, { http: before }: Configuration): void {
  const { draft, options } = session
  const { http } = session.configuration()
  if (options.pageUrl !== undefined) return draft.set(['http', 'url'], options.pageUrl)
  if (http.url !== undefined && http.url !== new URL(buildWebUiUrl(session, before)).origin) return
  const url = new URL(buildWebUiUrl(session, http))
  if (isLoopback(url.hostname.replace(/^\[|\]$/g, ''))) {
    if (http.listen !== before.listen) draft.remove(['http', 'url'])
  } else if (http.url !== undefined || http.read !== 'local') draft.set(['http', 'url'], url.origin)
  else {
    const purpose = 'adds links to messages; programs on this machine then need a token too'
    session.suggestedCommands.set(`setup page --page-url ${url.origin}`, purpose)
  }
}

/** Returns the URL of the address and port on which the web UI listens. */
export function buildWebUiUrl({ environment }: SetupSession, http: Configuration['http']): string {
  const isWildcard = http.listen === ANY_ADDRESS || http.listen === '::'
  const host = isWildcard
    ? (environment.machine.ownAddresses?.find((address) => isIP(address) === 4) ?? LOOPBACK)
    : http.listen
  return `${http.tls ? 'https' : 'http'}://${isIP(host) === 6 ? `[${host}]` : host}:${http.port}/`
}
