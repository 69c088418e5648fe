import { configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { createApiCaller } from '../../app/setup/cluster-discovery.ts'
import { deleteToken, listTokenIds, readAccessState } from '../../app/setup/proxmox-access.ts'
import { formatTokenRemoval } from '../../core/audit/access/role-commands.ts'
import { formatList } from '../../core/format.ts'
import { findReachableNode } from './privileges.ts'
import type { ReplacedToken, SetupSession } from './session.ts'

/**
 * Deletes the tokens that this run has replaced, unless a watchdog may still use them. Call it after the new
 * configuration has been written. Returns false if an old token still works.
 */
export async function retireReplacedTokens(session: SetupSession, usesOldConfiguration: boolean): Promise<boolean> {
  const results: boolean[] = []
  for (const token of session.replacedTokens) results.push(await retireToken(session, token, usesOldConfiguration))
  if (session.dialogue.has('replaceToken')) await warnOfOlderTokens(session)
  return results.every(Boolean)
}

async function retireToken(
  session: SetupSession,
  { cluster, id, successorId }: ReplacedToken,
  usesOldConfiguration: boolean,
): Promise<boolean> {
  const { dialogue } = session
  // If the step was skipped after it had created the successor, nothing was replaced.
  const auth = session.configuration().proxmox.find((entry) => entry.cluster === cluster)?.auth
  if (auth?.kind !== 'token' || auth.id !== successorId) return true
  const keep = (reason: string) => {
    dialogue.print('warning', `The old token ${id} was not deleted. ${reason}, run this command as root on a node:`)
    dialogue.print('copy', formatTokenRemoval(id))
    return false
  }
  if (session.configuration().pair !== undefined) return keep('Once every instance has the new token')
  if (usesOldConfiguration) return keep('Once the running watchdog has loaded the new configuration')
  const admin = session.adminSessions.get(cluster)
  if (admin === undefined) return keep('To delete it')
  const result = await deleteToken(admin.call, id)
  if (!result.ok) return keep(`${result.sentence} To delete it`)
  dialogue.print('good', `The old token ${id} is deleted, and its secret no longer works.`)
  return true
}

/** Strips the numbers that make a name unique, as in `watchdog@pve!watchdog-2`. */
const getBaseId = (id: string) => id.replace(/(?:-\d+)+$/, '')

/** Names the tokens that earlier runs may have left. They are not deleted, because another instance may use one. */
async function warnOfOlderTokens(session: SetupSession): Promise<void> {
  for (const configured of configuredClusters(session.configuration())) {
    const { cluster, auth } = configured.settings
    if (auth.kind !== 'token' || !session.visitedClusters.has(cluster)) continue
    const node = await findReachableNode(session, configured)
    if (node === undefined) continue
    const result = await readAccessState(
      session.adminSessions.get(cluster)?.call ?? createApiCaller(node.endpoint, auth),
    )
    if (!result.ok) continue
    const [user = ''] = auth.id.split('!')
    const replacedIds = session.replacedTokens.map(({ id }) => id)
    const olderIds = listTokenIds(result.state, user).filter(
      (id) => getBaseId(id) === getBaseId(auth.id) && id !== auth.id && !replacedIds.includes(id),
    )
    if (olderIds.length === 0) continue
    session.dialogue.print(
      'warning',
      `Proxmox still has ${formatList(olderIds)} from earlier. To delete a token that no other watchdog uses, run its command as root on a node:`,
    )
    session.dialogue.print('copy', olderIds.map(formatTokenRemoval).join('\n'))
  }
}
