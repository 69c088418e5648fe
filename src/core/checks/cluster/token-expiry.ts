import { asRows, maybeNonNegative } from '../../lenient-parse.ts'
import { formatTimestamp } from '../backups/calendar.ts'
import { type Check, type CheckAlert, type ClusterContext, DAY, HOUR, SECOND } from '../frame/check.ts'
import { fail, NOT_APPLICABLE, type Reading, tryGet } from '../frame/reading.ts'
import { nameCluster } from '../frame/subjects.ts'

const FIRST_WARNING_MS = 14 * DAY
const LAST_WARNING_MS = 2 * DAY

type TokenLife = {
  readonly id: string
  /** The expiry in Unix seconds, or 0 if there is none. */
  readonly expireS: number
  /** When the token was first read, or last extended. Proxmox does not record when it created a token. */
  readonly sinceMs: number
}

/** `token` is missing if Proxmox does not show it. */
type TokenExpiry = { readonly token?: TokenLife }

/**
 * Returns the reading of the token `id`, which is undefined for a login with a password. A token with privilege
 * separation cannot ask for its own entry, but Sys.Audit shows it the list of all users and their tokens.
 */
export function createTokenExpiryReading(id: string | undefined): Reading<TokenExpiry> {
  return {
    name: 'token-expiry',
    description: 'the expiry of the API token',
    scope: 'source',
    intervalMs: 6 * HOUR,
    isSlow: true,
    isStored: true,
    requiredPrivileges: [],
    *read({ previous, now }) {
      if (id === undefined) return NOT_APPLICABLE
      const known = previous?.token?.id === id ? previous.token : undefined
      const response = yield* tryGet('/access/users', { full: true })
      if (!response.ok && response.code === 'unreachable') return yield* fail(response)
      // Other failures wait for the next poll, so that a node that keeps refusing is not asked every few minutes.
      if (!response.ok) return { token: response.code === 'forbidden' ? undefined : known }
      const [user, name] = id.split('!')
      const tokens = asRows(asRows(response.value)?.find(({ userid }) => userid === user)?.tokens)
      const expireS = maybeNonNegative(tokens?.find(({ tokenid }) => tokenid === name)?.expire)
      if (expireS === undefined) return {}
      const isSameLife = known !== undefined && (known.expireS === 0 || expireS <= known.expireS)
      return { token: { id, expireS, sinceMs: isSameLife ? Math.min(known.sinceMs, now.wallMs) : now.wallMs } }
    },
  }
}

/** Values are looked up by the name of their reading, so this one finds that of any token. */
const anyTokenReading = createTokenExpiryReading(undefined)

/** Returns the last value however old it is, because the token expires regardless. */
function findToken({ read }: ClusterContext): TokenLife | undefined {
  const result = read(anyTokenReading)
  return (result.state === 'known' ? result : result.state === 'unknown' ? result.last : undefined)?.value.token
}

const tokenExpiring: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description:
    'The API token expires within 14 days, and is in the last quarter of its life. This is reported again two days before it expires.',
  firstStep: 'Run `proxmox-watchdog setup proxmox --replace-token`.',
  forMs: 0,
  keepFiringMs: 0,
  isReportedOnce: true,
  summary: (subjectName) => `The API token for ${subjectName} expires soon`,
  findProblems(context) {
    const token = findToken(context)
    if (token === undefined || token.expireS === 0) return []
    const expireMs = token.expireS * SECOND
    const leftMs = expireMs - context.now.wallMs
    if (leftMs > Math.min(FIRST_WARNING_MS, (expireMs - token.sinceMs) / 4)) return []
    const [subject, date] = [`The API token ${token.id} for ${nameCluster(context)}`, formatTimestamp(token.expireS)]
    const isLast = leftMs <= LAST_WARNING_MS
    const situation =
      leftMs < 0
        ? `${subject} expired on ${date}.`
        : `${subject} expires ${isLast ? 'within two days, ' : ''}on ${date}. Power cycles, shutdowns through the API and all checks will then be blocked.`
    const sentence = `${situation} To replace it, run \`proxmox-watchdog setup proxmox --replace-token\`.`
    return [{ subject: '', sentence, occurrenceId: `${token.expireS}/${isLast ? 'last' : 'first'}` }]
  },
  isKnown: ({ read }) => read(anyTokenReading).state !== 'unknown',
  describeResolution(_subject, context) {
    const token = findToken(context)
    if (token === undefined) return `The expiry of the API token for ${nameCluster(context)} is no longer checked.`
    const state = token.expireS === 0 ? 'does not expire' : `is valid until ${formatTimestamp(token.expireS)}`
    return `The API token ${token.id} for ${nameCluster(context)} ${state}.`
  },
}

/**
 * This check does not declare its reading, because a declared one raises alerts if it fails, and most tokens never
 * expire. `WatchedCluster` polls it for the configured token.
 */
export const tokenExpiry: Check = {
  name: 'token-expiry',
  title: 'API token expiry',
  area: 'cluster',
  applies: (context) => (findToken(context)?.expireS ?? 0) > 0,
  alerts: { PveTokenExpiring: tokenExpiring },
}
