import type { AccessRemoval } from '../app/setup/proxmox-access.ts'
import { listHostsWithNodePackage, readAccessRemoval } from '../app/setup/remaining-in-proxmox.ts'
import { readPublicKey } from '../app/setup/ssh-access.ts'
import type { Configuration } from '../config/configuration.ts'
import { formatTokenRemoval } from '../core/audit/access/role-commands.ts'
import { shellQuote } from '../core/escape.ts'
import { formatList } from '../core/format.ts'

type Item = readonly [title: string, ...commands: string[]]
type Cluster = Configuration['proxmox'][number]

/** Lists what stays after the watchdog is removed, with the commands that remove it, in the order in which they work. */
export async function listRemainingAccess(configuration: Configuration): Promise<string[]> {
  const { proxmox, pbs, ups } = configuration
  const [packageItems, ...clusterItems] = await Promise.all([
    listNodePackage(configuration),
    ...proxmox.map(listClusterAccess),
  ])
  const items = [...packageItems, ...clusterItems.flat()]
  for (const { name, token } of pbs)
    items.push([
      `The API token ${token.id}. As root on ${name}:`,
      `proxmox-backup-manager user delete-token ${token.id.split('!').map(shellQuote).join(' ')}`,
    ])
  for (const { host, user, keyFile } of ups?.logins ?? [])
    items.push([
      `The SSH key for ${user}. On ${host}:`,
      await formatKeyRemoval(keyFile, `~${user}/.ssh/authorized_keys`),
    ])
  return items.map((item) => `  ${item.join('\n    ')}`)
}

async function listNodePackage(configuration: Configuration): Promise<Item[]> {
  const hosts = await listHostsWithNodePackage(configuration)
  if (hosts.length === 0) return []
  const title = 'The node package, unless you have removed it already.'
  return configuration.proxmox.some(({ ssh }) => ssh !== undefined)
    ? [[`${title} Remove it first, from here:`, 'proxmox-watchdog nodes remove --all']]
    : [[`${title} As root on ${formatList(hosts)}:`, 'apt purge proxmox-watchdog-node']]
}

async function listClusterAccess(cluster: Cluster): Promise<Item[]> {
  const { auth, ssh } = cluster
  const where = `As root on one node of ${cluster.cluster}:`
  const removal = await readAccessRemoval(cluster)
  const items: Item[] = []
  if (auth.kind === 'token') items.push([`The API token ${auth.id}. ${where}`, formatTokenRemoval(auth.id)])
  const [user = ''] = auth.kind === 'token' ? auth.id.split('!') : [auth.username]
  if (removal?.otherTokens.length === 0) items.push(...listUser(user, removal, where))
  items.push(...listKeptAccess(cluster, removal), ...listRoles(removal, where))
  if (ssh === undefined) return items
  // All nodes of a cluster share root's file.
  const [file, scope] =
    ssh.user === 'root'
      ? ['/etc/pve/priv/authorized_keys', where]
      : [`~${ssh.user}/.ssh/authorized_keys`, 'On each node:']
  return [...items, [`The SSH key for ${ssh.user} on all nodes. ${scope}`, await formatKeyRemoval(ssh.keyFile, file)]]
}

/** A user that was not created for the watchdog may be a person's, so it loses only the watchdog's roles. */
function listUser(user: string, { isOwnUser, entries }: AccessRemoval, where: string): Item[] {
  const quotedUser = shellQuote(user)
  if (isOwnUser) return [[`The user ${user} and its permissions. ${where}`, `pveum user delete ${quotedUser}`]]
  const commands = entries.map(
    ({ path, role }) => `pveum acl delete ${shellQuote(path)} --users ${quotedUser} --roles ${role}`,
  )
  return commands.length === 0 ? [] : [[`The watchdog’s permissions of the user ${user}. ${where}`, ...commands]]
}

/** Says why there are no commands for the user and its permissions. */
function listKeptAccess({ cluster }: Cluster, removal: AccessRemoval | undefined): Item[] {
  if (removal === undefined) {
    const problem = `The users and roles of ${cluster} could not be read, which is normal once you have revoked the watchdog’s access.`
    return [[`${problem} docs/setup.md#revoking-access says how to remove those that are left.`]]
  }
  if (removal.otherTokens.length === 0) return []
  const tokens = formatList(removal.otherTokens)
  return [
    [
      `Keep the user and its permissions, which ${tokens} may need. If that is no longer in use, delete it in Proxmox first, and run this check again.`,
    ],
  ]
}

function listRoles(removal: AccessRemoval | undefined, where: string): Item[] {
  const commands = removal?.unusedRoles.map((role) => `pveum role delete ${role}`) ?? []
  return commands.length === 0 ? [] : [[`The watchdog’s roles. ${where}`, ...commands]]
}

async function formatKeyRemoval(keyFile: string, file: string): Promise<string> {
  const key = await readPublicKey(keyFile)
  return key.ok
    ? `sed -i '\\#${key.output.split(' ')[1]}#d' ${file}`
    : `# ${keyFile} could not be read. Delete the line with its public key from ${file}.`
}
