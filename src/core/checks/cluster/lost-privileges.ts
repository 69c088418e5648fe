import { getGrantedPrivileges } from '../../cluster/granted-privileges.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import type { RequiredPrivilege } from '../../cluster/sections.ts'
import { formatList } from '../../format.ts'
import { asRow, asText } from '../../lenient-parse.ts'
import { type Check, type CheckAlert, type ClusterContext, DAY, MINUTE } from '../frame/check.ts'
import { get, type Reading } from '../frame/reading.ts'
import { nameCluster } from '../frame/subjects.ts'

// A feature whose privilege is optional stays quiet without it, because the owner may never have wanted it. A privilege
// that the token used to have is different: the owner relies on the feature, and an upgrade of Proxmox can take it away.

type Grants = {
  /** The major version of the node that listed the privileges. A node omits those that it does not know. */
  readonly major: number
  readonly byPath: Readonly<Record<string, readonly string[]>>
}

type TokenPrivileges = {
  readonly current: Grants
  /** The access that the token had before its recent losses. `lostAtMs` is the time of the last one. */
  readonly earlier?: Grants & { readonly lostAtMs: number }
}

/** A privilege that stays away for this long is taken to have been revoked on purpose. */
const GIVE_UP_AFTER_MS = 30 * DAY

export const tokenPrivilegesReading: Reading<TokenPrivileges> = {
  name: 'token-privileges',
  description: 'the privileges of the API token',
  scope: 'source',
  intervalMs: 5 * MINUTE,
  isStored: true,
  requiredPrivileges: [],
  *read({ previous, now }) {
    const paths = asRow(yield* get('/access/permissions'))
    const major = Number.parseInt(asText(asRow(yield* get('/version'))?.version), 10)
    if (paths === undefined || Number.isNaN(major)) return undefined
    const entries = Object.entries(paths).map(([path, flags]) => [path, Object.keys(asRow(flags) ?? {}).sort()])
    const current: Grants = { major, byPath: Object.fromEntries(entries) }
    if (previous === undefined || !hasLostAny(previous.current, current)) return { ...previous, current }
    const { earlier } = previous
    const isRecent = earlier !== undefined && now.wallMs - earlier.lostAtMs < GIVE_UP_AFTER_MS
    const grants = isRecent ? mergeGrants(earlier, previous.current) : previous.current
    return { current, earlier: { ...grants, lostAtMs: now.wallMs } }
  },
}

/** An upgrade counts as a loss, because the new version may demand another privilege for the same call. */
function hasLostAny(before: Grants, after: Grants): boolean {
  const hasLostOn = (path: string) =>
    getGrantedPrivileges(path, before.byPath).some((name) => !getGrantedPrivileges(path, after.byPath).includes(name))
  return after.major > before.major || Object.keys({ ...before.byPath, ...after.byPath }).some(hasLostOn)
}

function mergeGrants(a: Grants, b: Grants): Grants {
  const entries = Object.keys({ ...a.byPath, ...b.byPath }).map((path) => [
    path,
    [...new Set([a, b].flatMap(({ byPath }) => getGrantedPrivileges(path, byPath)))],
  ])
  return { major: Math.min(a.major, b.major), byPath: Object.fromEntries(entries) }
}

const appliesTo = ({ from = 0, until = Number.POSITIVE_INFINITY }: RequiredPrivilege, { major }: Grants) =>
  major >= from && major < until

const isGranted = ({ anyOf }: RequiredPrivilege, path: string, { byPath }: Grants) =>
  getGrantedPrivileges(path, byPath).some((privilege) => anyOf.includes(privilege))

/** Returns the needs of one feature that used to be met and no longer are, each with the path on which it was lost. */
function listLostNeeds(
  needs: readonly RequiredPrivilege[],
  { current, earlier }: TokenPrivileges,
  guests: readonly GuestModel[],
): RequiredPrivilege[] {
  if (earlier === undefined) return []
  const wasMet = (need: RequiredPrivilege, path: string) =>
    isGranted(need, path, earlier) ||
    // The privilege is new in this version, and the token had the one that it replaces.
    needs.some(
      (former) =>
        former.until !== undefined &&
        former.until === need.from &&
        appliesTo(former, earlier) &&
        isGranted(former, former.path === need.path ? path : former.path, earlier),
    )
  // Proxmox deletes the permissions of a guest with the guest, and a later guest with its ID never had them.
  const guestPaths = guests
    .filter(({ replacedS = 0 }) => replacedS * 1000 < earlier.lostAtMs - DAY)
    .map(({ vmid }) => `/vms/${vmid}`)
    .filter((path) => path in earlier.byPath)
  const paths = [...new Set([...Object.keys(current.byPath), ...guestPaths])].sort()
  return needs
    .filter((need) => appliesTo(need, current))
    .flatMap((need) => {
      const subpaths = need.below ? paths.filter((path) => path.startsWith(`${need.path}/`)) : []
      return [need.path, ...subpaths]
        .filter((path) => !isGranted(need, path, current) && wasMet(need, path))
        .map((path) => ({ ...need, path }))
    })
}

/** Describes what the enabled features have lost, or returns undefined if that is nothing. */
function findLoss(context: ClusterContext) {
  const token = context.listKnownValues(tokenPrivilegesReading)[0]?.value
  if (token?.earlier === undefined) return undefined
  const features = context.evidence.optionalFeatures ?? []
  const affected = features
    .map(({ means, needs }) => ({ means, needs: listLostNeeds(needs, token, context.model.guests) }))
    .filter(({ needs }) => needs.length > 0)
  const lost = affected.flatMap(({ needs }) => needs)
  if (lost.length === 0) return undefined
  return {
    privileges: formatList([...new Set(lost.map(({ anyOf, path }) => `${anyOf[0]} on ${path}`))]),
    purposes: affected.map(({ means }) => means).join('; '),
    grants: [...lost, ...lost.flatMap(({ path }) => listInherited(path, token.current))],
    isGivenUp: context.now.wallMs - token.earlier.lostAtMs >= GIVE_UP_AFTER_MS,
  }
}

/** The privileges that have an effect below each top-level path. */
const PRIVILEGE_PREFIXES: Readonly<Record<string, string>> = { vms: 'VM.', nodes: 'Sys.', storage: 'Datastore.' }

/** A role on a path hides the roles that the path inherits, so a command that adds one must grant those again. */
function listInherited(path: string, { byPath }: Grants): RequiredPrivilege[] {
  const prefix = PRIVILEGE_PREFIXES[path.split('/')[1] ?? '']
  if (prefix === undefined) return []
  const parentPrivileges = getGrantedPrivileges(path.slice(0, path.lastIndexOf('/')) || '/', byPath)
  return getGrantedPrivileges(path, byPath)
    .filter((privilege) => privilege.startsWith(prefix) && parentPrivileges.includes(privilege))
    .map((privilege) => ({ path, anyOf: [privilege], below: true }))
}

const privilegeLost: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description:
    'The API token no longer has an optional privilege that it used to have, for example after an upgrade of Proxmox VE. The alert includes the command to grant it.',
  firstStep: 'Run the command from the alert as root on a node.',
  // The loss must be seen in two polls, because nodes of different versions may have answered the requests of one.
  forMs: 6 * MINUTE,
  keepFiringMs: 0,
  isReportedOnce: true,
  summary: (subjectName) => `The API token for ${subjectName} has lost a privilege`,
  findProblems(context) {
    const loss = findLoss(context)
    if (loss === undefined || loss.isGivenUp) return []
    const command = context.grantCommand?.(loss.grants) ?? ''
    const sentence = `The API token for ${nameCluster(context)} has lost access that it used to have, and now needs ${loss.privileges}. This affects: ${loss.purposes}. ${command}`
    return [{ subject: '', sentence: sentence.trim(), occurrenceId: loss.privileges }]
  },
  describeResolution(_subject, context) {
    const loss = findLoss(context)
    return loss === undefined
      ? `No enabled feature lacks a privilege that the API token for ${nameCluster(context)} used to have.`
      : `The API token for ${nameCluster(context)} has lacked ${loss.privileges} for 30 days, so this is taken as intended. It still affects: ${loss.purposes}.`
  },
}

export const lostPrivileges: Check = {
  name: 'lost-privileges',
  title: 'Optional privileges',
  area: 'cluster',
  readings: [tokenPrivilegesReading],
  alerts: { PvePrivilegeLost: privilegeLost },
}
