import { deleteToken } from '../../app/setup/proxmox-access.ts'
import { formatTokenRemoval } from '../../core/audit/access/role-commands.ts'
import type { SetupSession } from './session.ts'

/**
 * Deletes the token that `--replace-token` has replaced, unless a watchdog may still use it. Call it after the new
 * configuration has been written. Returns false if the old token still works.
 */
export async function retireReplacedToken(session: SetupSession, usesOldConfiguration: boolean): Promise<boolean> {
  const { dialogue, replacedToken } = session
  if (replacedToken === undefined) return true
  const { cluster, id } = replacedToken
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
