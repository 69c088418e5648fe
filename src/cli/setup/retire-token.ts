import { deleteToken } from '../../app/setup/proxmox-access.ts'
import { formatTokenRemoval } from '../../core/audit/access/role-commands.ts'
import type { ReplacedToken, SetupSession } from './session.ts'

/**
 * Deletes the tokens that this run has replaced, unless a watchdog may still use them. Call it after the new
 * configuration has been written. Returns false if an old token still works.
 */
export async function retireReplacedTokens(session: SetupSession, usesOldConfiguration: boolean): Promise<boolean> {
  const results: boolean[] = []
  for (const token of session.replacedTokens) results.push(await retireToken(session, token, usesOldConfiguration))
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
