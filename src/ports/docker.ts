import type { Failure, Result } from '../core/result.ts'

export const DOCKER_REQUEST_TIMEOUT_MS = 30_000
/** The limit for all responses to one call of `DockerApi` together. */
export const MAX_DOCKER_RESPONSE_BYTES = 8 * 1024 * 1024

export type DockerFailure = Failure<{
  isKeyRejected?: boolean
  /** Set if the SSH server ran a command of its own, which may shut the host down. It must get no further session. */
  hasIgnoredScript?: boolean
}>
export type DockerResponse = { readonly status: number; readonly text: string }
export const NO_RESPONSE: DockerResponse = { status: 0, text: '' }

/**
 * Sends a GET request for each path to a Docker host, and returns the responses in the same order. The paths come in a
 * batch, because firewalls such as ufw block an address after a few SSH connections. Up to `maxFailures` requests, by
 * default none, may fail without failing the batch. They get the status of `NO_RESPONSE`.
 */
export type DockerApi = (
  paths: readonly string[],
  signal: AbortSignal,
  maxFailures?: number,
) => Promise<Result<{ responses: readonly DockerResponse[] }, DockerFailure>>
