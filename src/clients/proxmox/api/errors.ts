import { isPassingFailure } from '../../../core/cluster/last-answers.ts'
import type { ApiFailure, ApiService } from '../../../core/cluster/types.ts'
import { parseJsonObject } from '../../../core/json.ts'
import type { RawResponse } from './connection.ts'

/** A failure can show that a service is dead. Status 500 is also how Proxmox says that a guest or its agent is silent. */
export type FailureSigns = { readonly deadService?: ApiService; readonly isGuestSilent?: true }

/** An error response from the API. Callers prefix its message with the endpoint's name. */
export type ErrorResponse = { readonly code: ApiFailure; readonly sentence: string } & FailureSigns

const MAX_MESSAGE_LENGTH = 300

/**
 * Classifies a response whose status is not 200, and redacts secrets from its error text. pveproxy puts that text in
 * the HTTP reason phrase. Most versions also put it in the `message` field of the body. Parameter errors are in the
 * `errors` field.
 */
export function classifyErrorResponse(
  response: RawResponse,
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  redact: (text: string) => string,
): ErrorResponse {
  const { status } = response
  // Secrets are redacted before truncation, because a partial secret would no longer be recognized.
  const detail = sanitizeText(redact(extractErrorText(response)))
  if (status === 401) return errorResponse('unauthorized', 'rejected the credentials', detail)
  if (status === 403) return parseForbiddenError(detail)
  if (status === 404 || status === 501) return errorResponse('not-supported', 'does not support this API call', detail)
  // pveproxy's HTTP client (AnyEvent::HTTP) returns 595 to 599 if it cannot forward the call to another node or to
  // pvedaemon.
  if (status >= 595 && status <= 599) {
    const error = errorResponse('peer-unreachable', 'could not forward the request', detail)
    return /Connection refused/.test(detail) ? { ...error, deadService: 'pvedaemon' } : error
  }
  if (status >= 300 && status < 400) {
    return errorResponse(
      'malformed-answer',
      `returned a redirect (${status}), so this is not the address of a Proxmox API`,
      '',
    )
  }
  if (status >= 400 && status < 500) return errorResponse('rejected', `rejected the request (${status})`, detail)
  if (status >= 500) return classifyServerError(status, detail, method)
  return errorResponse('malformed-answer', `returned unexpected HTTP status ${status}`, detail)
}

/** Parses `Permission check failed (/nodes/pve1, Sys.Modify)`, which may also list two privileges separated by `|`. */
function parseForbiddenError(detail: string): ErrorResponse {
  const [, path, privileges] = /\((\/[^,)]*),\s*([A-Za-z.|, ]+)\)/.exec(detail) ?? []
  if (path === undefined || privileges === undefined) return errorResponse('forbidden', 'denied the request', detail)
  const requiredPrivileges = privileges.split(/[|,\s]+/).filter((privilege) => privilege !== '')
  return {
    code: 'forbidden',
    sentence: `denied the request: this API call needs ${requiredPrivileges.join(' or ')} on ${path}`,
  }
}

function classifyServerError(status: number, detail: string, method: 'GET' | 'POST' | 'PUT' | 'DELETE'): ErrorResponse {
  if (/no quorum|not quorate|cluster not ready/i.test(detail)) {
    return errorResponse('no-quorum', 'has no quorum', detail)
  }
  // The cluster file system (pmxcfs) is read-only without quorum. Writes fail with a generic "permission denied" error.
  if (method !== 'GET' && /permission denied/i.test(detail)) {
    return errorResponse('no-quorum', 'could not save the change, probably because it has no quorum', detail)
  }
  if (/binary not installed|not (?:fully )?initiali[sz]ed|rados_connect failed - No such file/i.test(detail)) {
    return errorResponse('not-supported', 'does not have this feature installed or set up', detail)
  }
  if (/migrated to rules/i.test(detail))
    return errorResponse('not-supported', 'no longer supports this feature', detail)
  if (/hostname lookup .* failed|no such (?:cluster )?node|Configuration file .* does not exist/i.test(detail)) {
    return errorResponse('not-found', 'cannot find the node or guest', detail)
  }
  const error = errorResponse('server-error', `returned status ${status}`, detail)
  if (/not running|Agent error|No QEMU guest agent|(?:qmp|qga) command/.test(detail))
    return { ...error, isGuestSilent: true }
  // Every request begins by loading the access control list from pmxcfs (`init_request` in PVE/RPCEnvironment.pm).
  return /Unable to load access control list/.test(detail) ? { ...error, deadService: 'pve-cluster' } : error
}

/** Reports whether a request about a guest has failed by itself, and so says nothing about that guest. */
export function isFailureOfRequest({ code, isGuestSilent }: { readonly code: string } & FailureSigns): boolean {
  return isPassingFailure(code) && !isGuestSilent
}

function errorResponse(code: ApiFailure, sentence: string, detail: string): ErrorResponse {
  return { code, sentence: detail === '' ? sentence : `${sentence}: ${detail}` }
}

function extractErrorText({ reason, text }: RawResponse): string {
  const body = parseJsonObject(text)
  const message = typeof body?.message === 'string' ? body.message : reason
  const errors = body?.errors
  const details =
    typeof errors === 'object' && errors !== null
      ? Object.entries(errors).map(([name, error]) => `${name}: ${String(error)}`)
      : []
  return [message, ...details].join('; ')
}

/** Reduces untrusted text to a single line of limited length without control characters. */
export function sanitizeText(text: string): string {
  const line = text.replace(/[\p{Cc}\s]+/gu, ' ').replace(/^[\s;]+|[\s;]+$/g, '')
  return line.length > MAX_MESSAGE_LENGTH ? `${line.slice(0, MAX_MESSAGE_LENGTH)}...` : line
}
