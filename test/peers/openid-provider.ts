import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
// @ts-expect-error: the package has no types.
import Provider from 'oidc-provider'

export type OpenIdProvider = Awaited<ReturnType<typeof startOpenIdProvider>>

/** Replaces the provider's own login form, which loads a font from the internet. */
const FORM =
  '<!doctype html><html lang="en"><title>Log in</title><form method="post"><input name="login" aria-label="Name"><button type="submit">Continue</button></form>'

/** Starts npm's oidc-provider on loopback. Users listed in `groups` log in by name alone, and all others are denied. */
export async function startOpenIdProvider(options: {
  redirectUri: string
  groups: Record<string, string[]>
  clientId?: string
  clientSecret?: string
  /** Whether the provider uses the id and secret of basic authentication literally, without decoding them. */
  isLiteral?: boolean
}) {
  const { redirectUri, groups, clientId = 'watchdog', clientSecret = randomUUID() } = options
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const provider = new Provider(issuer, {
    clients: [{ client_id: clientId, client_secret: clientSecret, redirect_uris: [redirectUri] }],
    jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })] },
    cookies: { keys: [randomUUID()] },
    claims: { profile: ['preferred_username'], email: ['email'], groups: ['groups'] },
    features: { devInteractions: { enabled: false } },
    pkce: { required: () => true },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    renderError: (context: { body: unknown }, error: unknown) => {
      context.body = error
    },
    findAccount: (_: unknown, accountId: string) => {
      const name = accountId.slice('id-'.length)
      return { accountId, claims: () => ({ sub: accountId, preferred_username: name, groups: groups[name] }) }
    },
  })
  const interact = async (incoming: IncomingMessage, outgoing: ServerResponse) => {
    if (incoming.method === 'GET') return outgoing.writeHead(200, { 'content-type': 'text/html' }).end(FORM)
    const name = new URLSearchParams(await text(incoming)).get('login') ?? ''
    if (groups[name] === undefined) return provider.interactionFinished(incoming, outgoing, { error: 'access_denied' })
    const accountId = `id-${name}`
    const grant = new provider.Grant({ accountId, clientId })
    grant.addOIDCScope((await provider.interactionDetails(incoming, outgoing)).params.scope)
    return provider.interactionFinished(incoming, outgoing, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    })
  }
  const serve = provider.callback()
  /** The authentication method that the client used in each token request. */
  const logins: ('basic' | 'form')[] = []
  server.on('request', (incoming, outgoing) => {
    const basic = /^Basic (.*)/.exec(incoming.headers.authorization ?? '')?.[1]
    if (incoming.url === '/token') logins.push(basic === undefined ? 'form' : 'basic')
    // Encoding the header once more cancels the decoding that oidc-provider does.
    if (options.isLiteral && basic) incoming.headers.authorization = `Basic ${btoa(atob(basic).replaceAll('%', '%25'))}`
    return (incoming.url?.startsWith('/interaction/') ? interact : serve)(incoming, outgoing)
  })
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()).closeAllConnections())
  return { issuer, clientId, clientSecret, logins, close }
}
