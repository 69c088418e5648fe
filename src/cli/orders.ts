import { userInfo } from 'node:os'
import type { OrderRequest } from '../api/power.ts'
import { type Cli, fail } from './cli.ts'
import type { Client } from './client.ts'
import type { Exit } from './exit-codes.ts'

type Without<Order> = Order extends unknown ? Omit<Order, 'by'> : never

/** Gives an order that is done once it is taken, and says what the watchdog answered. */
export async function giveOrder(cli: Cli, order: Without<OrderRequest>): Promise<Exit> {
  const { clientOf } = await import('./client.ts')
  const found = await clientOf(cli)
  if (!found.ok) return fail(cli, found)
  const body = { ...(await named(found.client, order)), by: who(cli.env) }
  const reply = await found.client.call('orders', { body })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}` })
  if (reply.value.code === 'not-stored') return fail(cli, { exit: 'state', sentence: reply.value.sentence })
  cli.terminal.out(reply.value.sentence)
  return 'ok'
}

/** `*` is every host. */
async function named(client: Client, order: Without<OrderRequest>): Promise<Without<OrderRequest>> {
  const { spelled } = await import('./names.ts')
  if ('device' in order) return { ...order, device: await spelled(client, 'device', order.device) }
  if ('host' in order) return { ...order, host: await spelled(client, 'host', order.host) }
  return !('target' in order) || order.target === '*'
    ? order
    : { ...order, target: await spelled(client, 'host', order.target) }
}

/** Who gives an order, for the history: `cli:anna`; behind sudo the person, not root. */
export function who(env: NodeJS.ProcessEnv): string {
  const name = env.SUDO_USER || nameOfUser()
  return `cli:${name.replaceAll(/[^\w.@-]/g, '-').slice(0, 48)}`
}

function nameOfUser(): string {
  try {
    return userInfo().username
  } catch {
    // A container may run as a user that no file knows.
    return `uid-${process.getuid?.() ?? 'unknown'}`
  }
}
