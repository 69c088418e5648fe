import * as client from 'openid-client'
import type { Revealable } from '../config/secret.ts'
import { failure, type Result } from '../core/result.ts'
import type { OpenIdFailure } from '../ports/access.ts'
import type { RoleGroups } from './roles.ts'
import { deriveSecret, randomSecret } from './secrets.ts'

export type OpenIdSettings = RoleGroups & {
  readonly issuer: string
  readonly clientId: string
  readonly clientSecret: Revealable
  readonly label: string
  readonly scopes: readonly string[]
  readonly groupsClaim: string
}

type OpenIdUser = { readonly name: string; readonly groups: readonly string[] }

const TIMEOUT_S = 5
/** Concurrent logins are limited because anyone can start one, and each holds a connection to the provider. */
export const MAX_CONCURRENT_OPENID_CALLS = 4

/**
 * Implements the authorization code flow with PKCE. The state, nonce and verifier are derived from one secret that the
 * browser keeps, so an abandoned login leaves no state on the server.
 */
export class OpenId {
  #callsInFlight = 0

  start(settings: OpenIdSettings, redirectUri: string) {
    return this.#withProvider(settings, async (provider) => {
      const attempt = randomSecret()
      const url = client.buildAuthorizationUrl(provider, {
        redirect_uri: redirectUri,
        scope: [...new Set(['openid', ...settings.scopes])].join(' '),
        state: deriveSecret(attempt, 'state'),
        nonce: deriveSecret(attempt, 'nonce'),
        code_challenge: await client.calculatePKCECodeChallenge(deriveSecret(attempt, 'verifier')),
        code_challenge_method: 'S256',
      })
      return { url: url.href, attempt }
    })
  }

  finish(settings: OpenIdSettings, callback: URL, attempt: string) {
    return this.#withProvider(settings, async (provider, authenticator): Promise<OpenIdUser> => {
      const tokens = await authenticator.send(() =>
        client.authorizationCodeGrant(provider, callback, {
          expectedState: deriveSecret(attempt, 'state'),
          expectedNonce: deriveSecret(attempt, 'nonce'),
          pkceCodeVerifier: deriveSecret(attempt, 'verifier'),
        }),
      )
      // The claims are always present, because openid-client requires an ID token whenever a nonce is expected.
      const idClaims = tokens.claims() as client.IDToken
      // Many providers put only the subject in the ID token and serve the other claims from the userinfo endpoint.
      const isComplete = settings.groupsClaim in idClaims && 'preferred_username' in idClaims
      const needsUserInfo = !isComplete && provider.serverMetadata().userinfo_endpoint !== undefined
      const claims = {
        ...(needsUserInfo ? await client.fetchUserInfo(provider, tokens.access_token, idClaims.sub) : {}),
        ...idClaims,
      }
      return {
        name: [claims.preferred_username, claims.email].find(isNonEmptyString) ?? idClaims.sub,
        groups: [(claims as client.IDToken)[settings.groupsClaim]].flat().filter(isNonEmptyString),
      }
    })
  }

  /**
   * Fetches the provider's discovery document and then calls `use` with the resulting configuration. The document is
   * not cached, so that a provider outage is detected before the user is redirected to the provider.
   */
  async #withProvider<Value>(
    { issuer, clientId, clientSecret }: OpenIdSettings,
    use: (provider: client.Configuration, authenticator: ClientAuthenticator) => Promise<Value>,
  ): Promise<Result<Value, OpenIdFailure>> {
    if (this.#callsInFlight >= MAX_CONCURRENT_OPENID_CALLS) {
      return failure(
        'unreachable',
        `Too many logins (${MAX_CONCURRENT_OPENID_CALLS}) are waiting for a response from ${issuer}.`,
      )
    }
    this.#callsInFlight += 1
    let provider: client.Configuration | undefined
    try {
      const url = new URL(issuer)
      const authenticator = new ClientAuthenticator(clientId, clientSecret.reveal())
      provider = await client.discovery(url, clientId, undefined, authenticator.authenticate, {
        timeout: TIMEOUT_S,
        // Allowing plain HTTP is safe here, because the configuration accepts an http: issuer only if it is on this
        // machine.
        execute: url.protocol === 'http:' ? [client.allowInsecureRequests] : [],
      })
      return { ok: true, ...(await use(provider, authenticator)) }
    } catch (error) {
      const code = provider === undefined ? 'unreachable' : 'refused'
      return failure(code, `Login through ${issuer} failed: ${describeOpenIdError(error)}.`)
    } finally {
      this.#callsInFlight -= 1
    }
  }
}

/**
 * Authenticates the client at the token endpoint.
 *
 * For HTTP Basic authentication, the client ID and secret must be form-encoded (RFC 6749, section 2.3.1), but some
 * providers do not decode them. Unlike openid-client, this class leaves dashes, dots and underscores unencoded. Typical
 * credentials therefore work whether or not the provider decodes them.
 */
class ClientAuthenticator {
  readonly #secret: string
  readonly #basicCredentials: string
  readonly #neededUrlEncoding: boolean
  #sendsSecretInBody = false

  constructor(id: string, secret: string) {
    this.#secret = secret
    this.#basicCredentials = `${encodeURIComponent(id)}:${encodeURIComponent(secret)}`
    this.#neededUrlEncoding = this.#basicCredentials !== `${id}:${secret}`
  }

  readonly authenticate: client.ClientAuth = (server, metadata, body, headers) => {
    if (this.#sendsSecretInBody) client.ClientSecretPost(this.#secret)(server, metadata, body, headers)
    else headers.set('authorization', `Basic ${btoa(this.#basicCredentials)}`)
  }

  /**
   * Sends the token request. Some providers reject credentials that contain URL-encoded characters. In that case, the
   * request is retried with the credentials in the form body, which all providers decode.
   */
  async send<Value>(request: () => Promise<Value>): Promise<Value> {
    try {
      return await request()
    } catch (error) {
      const mayBeEncodingError =
        error instanceof client.WWWAuthenticateChallengeError ||
        (error instanceof client.ResponseBodyError && error.error !== 'invalid_grant')
      if (!this.#neededUrlEncoding || !mayBeEncodingError) throw error
      this.#sendsSecretInBody = true
      return request()
    }
  }
}

function isNonEmptyString(value: unknown): value is string {
  return typeof value === 'string' && value !== ''
}

/** Describes an error by its message and OAuth error code only, because its other fields can contain tokens. */
function describeOpenIdError(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown error'
  if (error instanceof client.WWWAuthenticateChallengeError) return 'not authorized; check clientId and clientSecret'
  const detail = 'error' in error ? error.error : error.cause instanceof Error ? error.cause.message : undefined
  return isNonEmptyString(detail) ? `${error.message} (${detail.slice(0, 200)})` : error.message
}
