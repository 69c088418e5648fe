import { isIP } from 'node:net'
import { formatProxmoxUrl, parseHostAndPort } from '../../app/setup/certificates.ts'
import { ConfigurationDraft } from '../../app/setup/draft.ts'
import {
  findAnsweringAddress,
  isNodeAt,
  isTakenOver,
  type KnownNode,
  listKnownNodes,
  listSightings,
  type Sighting,
  selectByName,
  verifyServer,
} from '../../app/setup/node-recognition.ts'
import { formatList } from '../../core/format.ts'
import { type ConnectedCluster, describePinnedEndpoint } from './cluster-nodes.ts'
import { type ConfirmedNode, confirmCertificate } from './proxmox-login.ts'
import type { SetupResult, SetupSession } from './session.ts'

// A node with a new address keeps its entries in the configuration, and with them its history, outlets and token.

/** Establishes trust in the node at `url`. If it is a known node that has moved there, the draft gets its new address. */
export async function recognizeNode(session: SetupSession, url: string): Promise<SetupResult<ConfirmedNode>> {
  const sightings = await listSightings(listKnownNodes(session.configuration()), url)
  const fingerprints = sightings.map(({ fingerprint }) => fingerprint)
  const confirmed = await confirmCertificate(session, url, 'PVE', fingerprints)
  if (!confirmed.ok) return confirmed
  const sighting = await selectByName(sightings.filter(({ fingerprint }) => fingerprint === confirmed.fingerprint))
  if (sighting === undefined) return confirmed
  const currentUrl = await followMove(session, sighting)
  if (currentUrl === undefined) return { ...confirmed, isLookalike: true }
  return { ...confirmed, endpoint: { ...confirmed.endpoint, url: currentUrl } }
}

/** Follows the nodes that no longer answer at their configured address to the address that their cluster reports. */
export async function followReportedMoves(session: SetupSession, { name, survey }: ConnectedCluster): Promise<void> {
  for (const node of listKnownNodes(session.configuration()).filter(({ cluster }) => cluster === name)) {
    const { ip } = survey.nodes.find((member) => member.online && member.name === node.name) ?? {}
    if (ip === undefined || ip === node.address) continue
    const { port } = parseHostAndPort(node.url)
    const old = { host: node.address, port }
    if ((await findAnsweringAddress(old)) !== undefined && !(await isTakenOver(node, formatProxmoxUrl(old)))) continue
    const sighting = await selectByName(await listSightings([node], formatProxmoxUrl({ host: ip, port })))
    if (sighting !== undefined) await followMove(session, sighting)
  }
}

/**
 * Offers a host the address of its endpoint, if only that one answers. A script gets a warning instead, because the host may
 * be probed on another network on purpose.
 */
export async function offerEndpointAddresses(session: SetupSession, { name }: ConnectedCluster): Promise<void> {
  const { dialogue } = session
  for (const node of listKnownNodes(session.configuration()).filter(({ cluster }) => cluster === name)) {
    const { address = node.address } = node.host ?? {}
    if (address === node.address || isIP(address) === 0) continue
    const answering = await findAnsweringAddress({ host: address, port: parseHostAndPort(node.url).port })
    if (answering !== undefined || !(await isNodeAt(node, node.url))) continue
    const asProbed = { ...node, address }
    if (!dialogue.isAttended) {
      const remedy = `If it has moved, run \`${session.command('setup proxmox')}\` in a terminal.`
      dialogue.print(
        'warning',
        `${node.name} is probed at ${address}, but its API responds only at ${node.address}. ${remedy}`,
      )
    } else if (await confirmMove(session, asProbed, node.address, false))
      replaceAddress(session, asProbed, node.address)
  }
}

/** Returns the URL of the node's endpoint, or undefined if the server is another machine or a second address. */
async function followMove(session: SetupSession, sighting: Sighting): Promise<string | undefined> {
  const { node, url, fingerprint } = sighting
  const [before, after] = [parseHostAndPort(node.url), parseHostAndPort(url)]
  const hasHostName = isIP(before.host) === 0
  const old = { host: node.address, port: hasHostName ? after.port : before.port }
  const [oldIp, newIp] = await Promise.all([findAnsweringAddress(old), findAnsweringAddress(after)])
  if (newIp === undefined) return undefined
  if (oldIp === newIp) return (await verifyServer(node.url, { fingerprint })) === undefined ? url : node.url
  // Another server at the address of a lone node may be the original, reinstalled after it was cloned.
  const hasLeft = oldIp === undefined || (sighting.isMember && (await isTakenOver(node, formatProxmoxUrl(old))))
  if (!(await confirmMove(session, node, newIp, !hasLeft))) return undefined

  session.dialogue.print('good', `${node.name} has moved to ${newIp}, and keeps its history, outlets and token.`)
  const keepsEndpoint = hasHostName && (await findAnsweringAddress(before)) === newIp
  if (!keepsEndpoint) await moveEndpoint(session, sighting)
  replaceAddress(session, node, newIp)
  return keepsEndpoint ? node.url : url
}

/** A clone has the name and the certificate of its original, but must not get the original's outlets. */
async function confirmMove({ dialogue }: SetupSession, node: KnownNode, to: string, answersAtOld: boolean) {
  const finding = `${to} has the name and the certificate of ${node.name}`
  if (answersAtOld)
    dialogue.print('warning', `${finding}, but ${node.address} still responds. It may be a clone, or a second address.`)
  else dialogue.print('plain', `${finding}, which no longer responds at ${node.address}.`)
  if (!dialogue.isAttended) return !answersAtOld
  return dialogue.confirm(`Has ${node.name} moved from ${node.address} to ${to}?`, !answersAtOld)
}

/** A CA is preferred to a fingerprint, because it still verifies the certificate after a renewal. */
async function moveEndpoint({ draft, dialogue }: SetupSession, { node, url, fingerprint }: Sighting): Promise<void> {
  draft.set([...node.path, 'url'], url)
  if ((await verifyServer(url, node.clusterTls)) !== undefined) draft.remove([...node.path, 'tls'])
  else if ((await verifyServer(url, node.tls)) === undefined) {
    draft.set([...node.path, 'tls'], { fingerprint })
    dialogue.print('warning', describePinnedEndpoint(node.name, url))
  }
}

/** Gives the new address to the node's host and to an upsd on it, and points out any other use of the old one. */
function replaceAddress({ draft, dialogue, installation }: SetupSession, node: KnownNode, to: string): void {
  for (const [index, { name, address }] of draft.entries(['hosts']).entries())
    if (name === node.host?.name && address === node.address) draft.set(['hosts', index, 'address'], to)
  // If two nodes have swapped their addresses, the draft already has this one for the other node.
  const savedUnits = new ConfigurationDraft(installation.original ?? '').entries(['ups', 'units'])
  for (const [index, { server }] of savedUnits.entries())
    if (server === node.address) draft.set(['ups', 'units', index, 'server'], to)
  const oldAddress = new RegExp(`^[^#]*(?<![\\w.])${node.address.replaceAll('.', '\\.')}(?![\\w.])`)
  const lines = draft.text().split('\n')
  const places = lines.flatMap((line, index) => (oldAddress.test(line) ? `line ${index + 1}` : []))
  if (places.length > 0)
    dialogue.print('warning', `The configuration still uses ${node.address}. Check ${formatList(places)} afterwards.`)
}
