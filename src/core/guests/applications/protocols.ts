import { ringsIfWatched } from '../../assessment/assess.ts'
import {
  type Application,
  type ApplicationProtocol,
  type ApplicationRecord,
  type ApplicationReply,
  type ApplicationStatus,
  DOWN_AFTER_MS,
  type GuestApplications,
} from '../../state/features/applications.ts'
import { MINUTE_MS } from '../../time.ts'
import { findDown, listWatched, measureOutcomeMs } from './health.ts'

// This file decides how an application is probed: with plain HTTP, with TLS, or only with a connection.

const TRANSMISSION_PORT = 9091
/** Some proxies, such as oauth2-proxy, send their sign-in page with 403. */
const LOGIN_STATUSES = new Set([401, 403, 407])

/** A 401 may count as a failed login. After 100 of them, Transmission 3 refuses its owner too (rpc-server.c). */
export function chooseProtocol({ logins }: ApplicationRecord, application: Application) {
  const login = logins?.[application.id]
  return login === 'counted' || (login === 'asked' && avoidsLogin(application)) ? 'tcp' : application.protocol
}

export const avoidsLogin = (application: Application) => application.avoidsLogin ?? !ringsIfWatched(application)

/** Records that an application has replied with 401. */
export function recordLogin(
  record: ApplicationRecord,
  { id, port }: Application,
  { namesTransmission }: ApplicationReply,
): ApplicationRecord {
  const login = port === TRANSMISSION_PORT || namesTransmission ? 'counted' : 'asked'
  return { ...record, logins: { ...record.logins, [id]: login } }
}

/** Says whether an application's answer is only a redirect or a login prompt. A bare connection follows an earlier 401. */
export function findShallowAnswer(
  { record, observations }: GuestApplications,
  application: Application,
): ApplicationStatus['watchesOnly'] {
  const { outcome, httpStatus = 0 } = observations.health[application.id]?.reply ?? {}
  if (application.isIgnored || outcome !== 'answered') return undefined
  if (httpStatus >= 300 && httpStatus < 400) return 'redirect'
  const isLoginAvoided = chooseProtocol(record, application) !== application.protocol
  return isLoginAvoided || LOGIN_STATUSES.has(httpStatus) ? 'login' : undefined
}

/**
 * Returns the application on port 443 to which one on port 80 only redirects. A 302 does not count, because it may lead to
 * the login page of an application of its own.
 */
export function findRedirectTarget(guest: GuestApplications, { id, host, port }: Application): Application | undefined {
  const { httpStatus } = guest.observations.health[id]?.reply ?? {}
  if (host !== undefined || port !== 80 || (httpStatus !== 301 && httpStatus !== 308)) return undefined
  const secure = listWatched(guest).filter((each) => each.host === undefined && each.port === 443)
  return secure.find((each) => findDown(guest, each.id) !== undefined) ?? secure[0]
}

/** Such a redirect is not another application that still works. */
export function isRedirectToDeadPort(guest: GuestApplications, application: Application): boolean {
  const target = findRedirectTarget(guest, application)
  return target !== undefined && findDown(guest, target.id) !== undefined
}

const isProtocolGuessed = ({ origin }: Application) => origin === 'found'

/** Returns the other protocol, if the reply of an open port suggests that it was probed with the wrong one. */
export function findProtocolToTry(
  guest: GuestApplications,
  application: Application,
  { isConnected, isTimeout, speaksTls, httpStatus }: ApplicationReply,
): ApplicationProtocol | undefined {
  const { id, protocol, hasDefaultProtocol } = application
  const isGuessed = isProtocolGuessed(application)
  if (!isGuessed && !hasDefaultProtocol) return undefined
  if (protocol === 'tcp' || protocol === 'dns' || !isConnected || speaksTls) return undefined
  if (httpStatus !== undefined) {
    // Servers answer plain HTTP on a TLS port with a redirect or a 400.
    const isDoubtful = isGuessed && protocol === 'http' && httpStatus >= 300 && httpStatus <= 400
    // A new status may mean that TLS has been turned on since the port was tried.
    const last = guest.observations.health[id]?.reply
    const isNewStatus = last !== undefined && last.httpStatus !== httpStatus
    const isSettled = guest.record.protocols?.[id] !== undefined && !isNewStatus
    return isDoubtful && !isSettled ? 'https' : undefined
  }
  if (isTimeout && !isWorthAnotherTimeout(guest, application)) return undefined
  return protocol === 'http' ? 'https' : 'http'
}

/** A second timeout delays the whole round, so it is risked only in a scan and before an application is called down. */
function isWorthAnotherTimeout(guest: GuestApplications, { id, origin }: Application): boolean {
  if (origin === 'found' && !guest.record.applications.some((each) => each.id === id)) return true
  return findDown(guest, id) === undefined && (measureOutcomeMs(guest, id, 'failed') ?? 0) >= DOWN_AFTER_MS - MINUTE_MS
}

/** Decides from the replies to both protocols which one a port speaks. Returns undefined if they do not show that. */
export function detectProtocol(
  guess: ApplicationProtocol,
  first: ApplicationReply,
  second: ApplicationReply,
): ApplicationProtocol | undefined {
  if (guess === 'https') return second.httpStatus === undefined || second.httpStatus === 400 ? undefined : 'http'
  if (second.httpStatus !== undefined) return 'https'
  // A proxy that refuses a handshake without a name has answered so far, and must not look dead from now on.
  if (second.speaksTls) return first.httpStatus === undefined ? 'https' : 'tcp'
  return first.httpStatus !== undefined && second.isConnected ? 'http' : undefined
}

/** The application keeps its ID, and with it the owner's choices and its alerts. */
export function recordProtocol(
  record: ApplicationRecord,
  id: string,
  protocol: ApplicationProtocol,
): ApplicationRecord {
  const applications = record.applications.map((each) =>
    each.id === id && isProtocolGuessed(each) ? { ...each, protocol } : each,
  )
  return { ...record, applications, protocols: { ...record.protocols, [id]: protocol } }
}
