import * as client from 'openid-client'
import type { Revealable } from '../config/secret.ts'
import { failure, type Result } from '../core/result.ts'
import type { OpenIdFailure } from '../ports/access.ts'
import type { RoleGroups } from './roles.ts'
import { derive, randomSecret } from './secrets.ts'

export type OpenIdSettings = RoleGroups & {
  readonly issuer: string
  readonly clientId: string
  readonly clientSecret: Revealable
  readonly label: string
  readonly scopes: readonly string[]
  readonly groupsClaim: string
}

type Person = { readonly name: string; readonly groups: readonly string[] }

const TIMEOUT_S = 5
/** Anybody can start a login, and each one holds a connection to the provider. */
export const MAX_OPENID_CALLS = 4

/**
 * The authorization code flow with PKCE. State, nonce and verifier follow from one secret that the browser keeps, so
 * a login that is never finished leaves nothing here.
 */
export class OpenId {
  #calls = 0

  start(settings: OpenIdSettings, redirectUri: string) {
    return this.#withProvider(settings, async (provider) => {
      const attempt = randomSecret()
      const url = client.buildAuthorizationUrl(provider, {
        redirect_uri: redirectUri,
        scope: [...new Set(['openid', ...settings.scopes])].join(' '),
        state: derive(attempt, 'state'),
        nonce: derive(attempt, 'nonce'),
        code_challenge: await client.calculatePKCECodeChallenge(derive(attempt, 'verifier')),
        code_challenge_method: 'S256',
      })
      return { url: url.href, attempt }
    })
  }

  finish(settings: OpenIdSettings, callback: URL, attempt: string) {
    return this.#withProvider(settings, async (provider, login): Promise<Person> => {
      const tokens = await login.send(() =>
        client.authorizationCodeGrant(provider, callback, {
          expectedState: derive(attempt, 'state'),
          expectedNonce: derive(attempt, 'nonce'),
          pkceCodeVerifier: derive(attempt, 'verifier'),
        }),
      )
      // With an expected nonce the library insists on an ID token.
      const id = tokens.claims() as client.IDToken
      // Many providers keep all but the subject out of it.
      const isComplete = settings.groupsClaim in id && 'preferred_username' in id
      const hasMore = !isComplete && provider.serverMetadata().userinfo_endpoint !== undefined
      const claims = { ...(hasMore ? await client.fetchUserInfo(provider, tokens.access_token, id.sub) : {}), ...id }
      return {
        name: [claims.preferred_username, claims.email].find(isText) ?? id.sub,
        groups: [(claims as client.IDToken)[settings.groupsClaim]].flat().filter(isText),
      }
    })
  }

  /** Discovery is not cached: it finds a dead provider before a person is sent there. */
  async #withProvider<Value>(
    { issuer, clientId, clientSecret }: OpenIdSettings,
    use: (provider: client.Configuration, login: ClientLogin) => Promise<Value>,
  ): Promise<Result<Value, OpenIdFailure>> {
    if (this.#calls >= MAX_OPENID_CALLS) {
      return failure('unreachable', `${MAX_OPENID_CALLS} logins are already waiting for ${issuer}.`)
    }
    this.#calls += 1
    let provider: client.Configuration | undefined
    try {
      const url = new URL(issuer)
      const login = new ClientLogin(clientId, clientSecret.reveal())
      provider = await client.discovery(url, clientId, undefined, login.authenticate, {
        timeout: TIMEOUT_S,
        // The configuration allows plain HTTP only on this machine.
        execute: url.protocol === 'http:' ? [client.allowInsecureRequests] : [],
      })
      return { ok: true, ...(await use(provider, login)) }
    } catch (error) {
      const code = provider === undefined ? 'unreachable' : 'refused'
      return failure(code, `A login through ${issuer} failed: ${reasonOf(error)}.`)
    } finally {
      this.#calls -= 1
    }
  }
}

/**
 * Sends the client's id and secret to the token endpoint. RFC 6749, 2.3.1 has both form-encoded inside basic authentication,
 * but some providers do not decode them. Dashes, dots and underscores, which openid-client would encode, are therefore
 * sent as they are, and both kinds of provider read them alike.
 */
class ClientLogin {
  readonly #secret: string
  readonly #basic: string
  readonly #isEncoded: boolean
  #isInForm = false

  constructor(id: string, secret: string) {
    this.#secret = secret
    this.#basic = `${encodeURIComponent(id)}:${encodeURIComponent(secret)}`
    this.#isEncoded = this.#basic !== `${id}:${secret}`
  }

  readonly authenticate: client.ClientAuth = (server, metadata, body, headers) => {
    if (this.#isInForm) client.ClientSecretPost(this.#secret)(server, metadata, body, headers)
    else headers.set('authorization', `Basic ${btoa(this.#basic)}`)
  }

  /** If the provider refuses a login that had to be encoded, it is sent once more in the form, which all providers decode. */
  async send<Value>(request: () => Promise<Value>): Promise<Value> {
    try {
      return await request()
    } catch (error) {
      const mayBeMisread =
        error instanceof client.WWWAuthenticateChallengeError ||
        (error instanceof client.ResponseBodyError && error.error !== 'invalid_grant')
      if (!this.#isEncoded || !mayBeMisread) throw error
      this.#isInForm = true
      return request()
    }
  }
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== ''
}

/** Messages and OAuth's error code only: the other details of these errors can hold tokens. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown error'
  if (error instanceof client.WWWAuthenticateChallengeError) return 'not authorized; check clientId and clientSecret'
  const detail = 'error' in error ? error.error : error.cause instanceof Error ? error.cause.message : undefined
  return isText(detail) ? `${error.message} (${detail.slice(0, 200)})` : error.message
}
