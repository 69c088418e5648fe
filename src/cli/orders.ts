import { userInfo } from 'node:os'
import type { OrderRequest } from '../api/power.ts'
import { type Cli, fail } from './cli.ts'
import type { Client } from './client.ts'
import type { ExitStatus } from './exit-codes.ts'

type OmitRequester<Order> = Order extends unknown ? Omit<Order, 'by'> : never

/** Sends an operator command that takes effect immediately, and prints the watchdog's response. */
export async function sendOrder(cli: Cli, order: OmitRequester<OrderRequest>): Promise<ExitStatus> {
  const { resolveClient } = await import('./client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const body = { ...(await withCanonicalNames(found.client, order)), by: requesterName(cli.env) }
  const reply = await found.client.call('orders', { body })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}` })
  if (reply.value.code === 'not-stored') return fail(cli, { exit: 'state', sentence: reply.value.sentence })
  cli.terminal.out(reply.value.sentence)
  return 'ok'
}

/**
 * Replaces the host or device name in a request with its configured spelling. The target `*` means every host and is
 * not changed.
 */
async function withCanonicalNames(
  client: Client,
  order: OmitRequester<OrderRequest>,
): Promise<OmitRequester<OrderRequest>> {
  const { canonicalName } = await import('./names.ts')
  if ('device' in order) return { ...order, device: await canonicalName(client, 'device', order.device) }
  if ('host' in order) return { ...order, host: await canonicalName(client, 'host', order.host) }
  return !('target' in order) || order.target === '*'
    ? order
    : { ...order, target: await canonicalName(client, 'host', order.target) }
}

/**
 * Returns the name under which the user is recorded in the event history, such as `cli:anna`. Under sudo, this is the
 * user who ran sudo rather than root.
 */
export function requesterName(env: NodeJS.ProcessEnv): string {
  const name = env.SUDO_USER || currentUserName()
  return `cli:${name.replaceAll(/[^\w.@-]/g, '-').slice(0, 48)}`
}

function currentUserName(): string {
  try {
    return userInfo().username
  } catch {
    // A container may run with a UID that is not in /etc/passwd.
    return `uid-${process.getuid?.() ?? 'unknown'}`
  }
}
