import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { formatDurationText } from '../../core/format.ts'
import { parseJsonObject } from '../../core/json.ts'
import { asRow, asRows, asText } from '../../core/lenient-parse.ts'
import type { Failure, Result } from '../../core/result.ts'
import { HOUR_MS } from '../../core/time.ts'
import { type HttpResponse, httpCall } from '../../io/http-client/call.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'
import { DIGEST_PATTERN, DOCKER_HUB, TAG_PATTERN } from './reference.ts'

// The settings for a registry that implements the OCI distribution API and token authentication
// (distribution.github.io/distribution/spec/auth). The client was tested with registry 2.8.

export type RegistryAccess = {
  readonly registry: string
  /** The base URL, if it differs from `https://` followed by the registry's name. */
  readonly url?: string
  readonly tls?: TlsSettings
  /** The credentials in the form `USER:PASSWORD`. */
  readonly login?: string
}

/** The media types to send in the Accept header. A registry responds with 404 if the manifest's type is not listed. */
const MANIFEST_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ')
const LOOPBACK_HOST_PATTERN = /^(?:localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/
const TIMEOUT_MS = 20_000
const MAX_RESPONSE_BYTES = 4 * 1024 * 1024
const MAX_REQUESTS_PER_LOOKUP = 6
const MAX_CONSECUTIVE_FAILURES = 3
export const MAX_RETRY_WAIT_MS = 10_000
export const MAX_TAG_PAGES = 200
/**
 * The delay before retrying after a 429 response without Retry-After. It is short because some rate limits reset
 * quickly. For example, public.ecr.aws allows one anonymous pull per second.
 */
const DEFAULT_RETRY_DELAY_MS = 2_000
const DEFAULT_RATE_LIMIT_PAUSE_MS = HOUR_MS

/** One image of a multi-platform index. `platform` is like `linux/arm`, without the variant. */
export type IndexEntry = { readonly digest: string; readonly platform: string }
type IndexResult = Result<{ entries: readonly IndexEntry[] }>

type RegistryResponse = HttpResponse | Failure
type RegistryRequest = { readonly method: 'GET' | 'HEAD'; readonly url: URL; readonly repository: string }

/**
 * A client for one registry during one image check. Calls must not overlap. A failed call means that the state of the
 * image is unknown, never that the image is missing.
 */
export class RegistryClient {
  readonly #registrySettings: RegistryAccess
  readonly #authorizations = new Map<string, string>()
  /** The results of `index`, keyed by `REPOSITORY@DIGEST`. */
  readonly #indexes = new Map<string, IndexResult>()
  #origin: string
  /** The failure that stopped all further requests to this registry. */
  #fatalFailure: Failure | undefined
  #consecutiveFailures = 0
  /** The wall-clock time at which requests may resume after the registry has rate-limited the client. */
  pausedUntilMs: number

  private constructor(access: RegistryAccess, pausedUntilMs: number) {
    const { registry, url = `https://${registry === DOCKER_HUB ? 'registry-1.docker.io' : registry}` } = access
    this.#registrySettings = access
    this.#origin = new URL(url).origin
    this.pausedUntilMs = pausedUntilMs
  }

  /**
   * Verifies that the server is a registry, so that a 404 from a misconfigured proxy is not read as a missing image.
   */
  static async open(access: RegistryAccess, pausedUntilMs = 0): Promise<RegistryClient> {
    const registry = new RegistryClient(access, pausedUntilMs)
    const ping = () => registry.#call('GET', registry.#url(''))
    let response = await ping()
    if (
      !response.ok &&
      access.url === undefined &&
      access.tls === undefined &&
      LOOPBACK_HOST_PATTERN.test(access.registry)
    ) {
      registry.#origin = `http://${access.registry}`
      response = await ping()
    }
    if (!response.ok) registry.#fatalFailure = response
    else if (response.status === 404)
      registry.#fatalFailure = registry.#failure('is not a container registry (/v2/ returned HTTP 404)')
    return registry
  }

  /** Looks up a manifest with a HEAD request, which Docker Hub does not count as a pull. */
  async manifest(repository: string, version: string): Promise<Result<{ exists: boolean; digest?: string }>> {
    const response = await this.#request({
      method: 'HEAD',
      url: this.#url(`${repository}/manifests/${version}`),
      repository,
    })
    if (!response.ok) return response
    if (response.status === 404) return { ok: true, exists: false }
    if (response.status !== 200) return this.#httpFailure(response)
    if (getHeader(response, 'content-type').includes('html')) return this.#failure('responded with a web page')
    const digest = getHeader(response, 'docker-content-digest')
    if (/\.manifest\.v\d\+json/.test(getHeader(response, 'content-type')))
      this.#indexes.set(`${repository}@${digest}`, { ok: true, entries: [] })
    return { ok: true, exists: true, digest: DIGEST_PATTERN.test(digest) ? digest : undefined }
  }

  /**
   * Downloads the manifest of a tag and computes its digest, for registries that do not send the digest in a header.
   * The registry counts this request as a pull.
   */
  async pullDigest(repository: string, tag: string): Promise<Result<{ digest: string }>> {
    const response = await this.#request({
      method: 'GET',
      url: this.#url(`${repository}/manifests/${tag}`),
      repository,
    })
    if (!response.ok) return response
    if (response.status !== 200) return this.#httpFailure(response)
    return { ok: true, digest: `sha256:${createHash('sha256').update(response.text).digest('hex')}` }
  }

  /**
   * Lists the images of a multi-platform index. The list is empty if the digest is unknown or names a single image. A
   * registry may count the download as a pull, so it is skipped if an earlier response has answered the question.
   */
  async index(repository: string, digest: string): Promise<IndexResult> {
    const key = `${repository}@${digest}`
    const result = this.#indexes.get(key) ?? (await this.#downloadIndex(repository, digest))
    this.#indexes.set(key, result)
    return result
  }

  async #downloadIndex(repository: string, digest: string): Promise<IndexResult> {
    const url = this.#url(`${repository}/manifests/${digest}`)
    const response = await this.#request({ method: 'GET', url, repository })
    if (!response.ok) return response
    if (response.status !== 200 && response.status !== 404) return this.#httpFailure(response)
    const entries = (asRows(parseJsonObject(response.text)?.manifests) ?? []).map((entry) => {
      const { os, architecture } = asRow(entry.platform) ?? {}
      return { digest: asText(entry.digest), platform: `${asText(os)}/${asText(architecture)}` }
    })
    return { ok: true, entries: entries.filter((entry) => DIGEST_PATTERN.test(entry.digest)) }
  }

  async tags(repository: string): Promise<Result<{ tags: readonly string[] }>> {
    const pages: string[][] = []
    let url: URL | null = this.#url(`${repository}/tags/list?n=1000`)
    while (url !== null) {
      if (pages.length === MAX_TAG_PAGES) return this.#failure(`lists more than ${MAX_TAG_PAGES} pages of tags`)
      const response = await this.#request({ method: 'GET', url, repository })
      if (!response.ok) return response
      if (response.status !== 200) return this.#httpFailure(response)
      const tags = parseJsonObject(response.text)?.tags
      if (tags !== null && !Array.isArray(tags)) return this.#failure('returned an invalid tag list')
      pages.push((tags ?? []).filter((tag) => typeof tag === 'string' && TAG_PATTERN.test(tag)))
      const next = /<([^>]+)>\s*;\s*rel="?next/.exec(getHeader(response, 'link'))?.[1]
      url = next === undefined ? null : URL.parse(next, url.href)
    }
    return { ok: true, tags: pages.flat() }
  }

  /** Returns the URL of a page that lists the repository's tags. */
  getTagsPageUrl(repository: string): string {
    const { registry } = this.#registrySettings
    if (registry === DOCKER_HUB)
      return `https://hub.docker.com/${`r/${repository}`.replace(/^r\/library\//, '_/')}/tags`
    if (registry === 'quay.io') return `https://quay.io/repository/${repository}?tab=tags`
    if (registry === 'ghcr.io') return `https://ghcr.io/${repository}`
    return this.#url(`${repository}/tags/list`).href
  }

  /** Sends a request, logs in if challenged, follows redirects and waits out short rate limits. */
  async #request({ method, url: initialUrl, repository }: RegistryRequest): Promise<RegistryResponse> {
    let url = initialUrl
    const authenticatedKeys = new Set<string>()
    for (let calls = 1; ; calls += 1) {
      const key = `${url.origin} ${repository}`
      const response = await this.#call(method, url, this.#authorizations.get(key))
      if (!response.ok || calls === MAX_REQUESTS_PER_LOOKUP) return response
      const location = Math.floor(response.status / 100) === 3 && URL.parse(getHeader(response, 'location'), url.href)
      if (location) url = location
      else if (response.status === 401 && !authenticatedKeys.has(key)) {
        authenticatedKeys.add(key)
        const login = await this.#logIn(response, url, repository)
        if (!login.ok) return login
        this.#authorizations.set(key, login.authorization)
      } else return response
    }
  }

  /**
   * Responds to an authentication challenge. If the request was redirected to another registry, the client requests an
   * anonymous token so that the credentials do not leak.
   */
  async #logIn(
    challengeResponse: HttpResponse,
    { origin }: URL,
    repository: string,
  ): Promise<Result<{ authorization: string }>> {
    const login = origin === this.#origin ? this.#registrySettings.login : undefined
    const basic = login === undefined ? undefined : `Basic ${Buffer.from(login).toString('base64')}`
    const challenge = getHeader(challengeResponse, 'www-authenticate')
    const field = (name: string) =>
      new RegExp(`\\b${name}=(?:"([^"]*)"|([^,\\s]*))`, 'i').exec(challenge)?.slice(1).join('')
    const realm = /^bearer /i.test(challenge) ? URL.parse(field('realm') ?? '') : null
    if (realm === null)
      return basic === undefined ? this.#httpFailure(challengeResponse) : { ok: true, authorization: basic }
    if (realm.protocol !== 'https:' && this.#origin.startsWith('https:'))
      return this.#failure('requested authentication without TLS, so no credentials were sent')
    realm.searchParams.set('service', field('service') ?? '')
    realm.searchParams.set('scope', field('scope') ?? `repository:${repository}:pull`)
    const response = await this.#call('GET', realm, basic)
    if (!response.ok) return response
    // After a rejected login, no more requests are sent, because retrying a wrong password for each image would lock
    // the account.
    if (response.status === 401 && basic !== undefined) this.#fatalFailure = this.#httpFailure(response)
    if (response.status !== 200) return this.#httpFailure(response)
    const body = parseJsonObject(response.text)
    const token = body?.token || body?.access_token
    return typeof token === 'string'
      ? { ok: true, authorization: `Bearer ${token}` }
      : this.#failure('did not return an access token')
  }

  async #call(
    method: RegistryRequest['method'],
    url: URL,
    authorization?: string,
    isRetry = false,
  ): Promise<RegistryResponse> {
    if (this.#fatalFailure !== undefined) return this.#fatalFailure
    if (this.pausedUntilMs > Date.now()) return this.#rateLimitFailure()
    const response = await httpCall({
      method,
      url: url.href,
      headers: {
        accept: url.pathname.includes('/manifests/') ? MANIFEST_TYPES : 'application/json',
        'user-agent': 'proxmox-watchdog',
        ...(authorization === undefined ? {} : { authorization }),
      },
      tls: url.hostname === new URL(this.#origin).hostname ? this.#registrySettings.tls : undefined,
      timeoutMs: TIMEOUT_MS,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    })
    this.#consecutiveFailures = response.ok ? 0 : this.#consecutiveFailures + 1
    if (!response.ok) {
      const failure = this.#failure(`could not be queried: ${response.sentence}`)
      if (this.#consecutiveFailures === MAX_CONSECUTIVE_FAILURES) this.#fatalFailure = failure
      return failure
    }
    if (response.status !== 429) return response
    const waitMs = response.retryAfterMs ?? (isRetry ? DEFAULT_RATE_LIMIT_PAUSE_MS : DEFAULT_RETRY_DELAY_MS)
    if (waitMs <= MAX_RETRY_WAIT_MS && !isRetry)
      return sleep(waitMs).then(() => this.#call(method, url, authorization, true))
    this.pausedUntilMs = Date.now() + Math.max(waitMs, MAX_RETRY_WAIT_MS)
    return this.#rateLimitFailure()
  }

  #rateLimitFailure(): Failure {
    return this.#failure(
      `is rate-limiting requests and will not be queried again for ${formatDurationText(this.pausedUntilMs - Date.now())}`,
    )
  }

  #httpFailure({ status }: HttpResponse): Failure {
    if (status !== 401 && status !== 403) return this.#failure(`returned HTTP ${status}`)
    const cause =
      this.#registrySettings.login === undefined
        ? 'it requires credentials'
        : 'the credentials are incorrect or lack read access'
    return this.#failure(`denied access: the repository does not exist, or ${cause}`)
  }

  #failure(detail: string): Failure {
    return { ok: false, sentence: `${this.#registrySettings.registry} ${detail}.` }
  }

  #url(path: string): URL {
    return new URL(`/v2/${path}`, this.#origin)
  }
}

function getHeader({ headers }: HttpResponse, name: string): string {
  return String(headers[name] ?? '')
}
