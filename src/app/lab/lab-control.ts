import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http'
import { z } from 'zod'
import { parseJson } from '../../core/json.ts'
import { exchange } from '../../io/http-client/exchange.ts'
import type { Lab } from '../../lab/servers/index.ts'
import { PBS_FAULTS, type PbsFault } from '../../lab/servers/pbs/routes.ts'
import type { SimulatedNodes } from '../../lab/servers/simulated-nodes.ts'
import {
  DISK_ACTIONS,
  FROZEN_STATES,
  LINK_ACTIONS,
  POOL_ACTIONS,
  RESOURCE_ACTIONS,
  SERVICE_ACTIONS,
} from '../../lab/world/cluster/cluster-actions.ts'
import type { Action } from '../../lab/world/index.ts'
import { CHANNEL_COMMANDS, type ChannelCommand, type LabChannel } from './lab-channel.ts'
import type { LabPhone } from './lab-phone.ts'

/** The commands that a running lab accepts from another terminal. */
const COMMAND_SCHEMA = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.enum(['hang', 'wedge', 'cut-net', 'heal', 'shutdown', 'press-power-button', 'partition', 'rejoin']),
    host: z.string(),
  }),
  z.strictObject({ kind: z.enum(['hang-card', 'reboot', 'stay-off', 'swap-plug']), host: z.string() }),
  z.strictObject({ kind: z.literal('break-boot'), host: z.string(), bootCount: z.literal(1) }),
  z.strictObject({ kind: z.literal('panic'), host: z.string(), rebootsAfterMs: z.int().positive() }),
  z.strictObject({ kind: z.literal('set-boot-time'), host: z.string(), bootMs: z.int().positive() }),
  z.strictObject({ kind: z.enum(['new-updates', 'start-watchdog']) }),
  z.strictObject({ kind: z.literal('press-button'), word: z.string() }),
  z.strictObject({ kind: z.literal('pbs'), fault: z.enum(PBS_FAULTS) }),
  z.strictObject({ kind: z.enum(['guest-stop', 'guest-shutdown', 'guest-start', 'guest-hang']), guest: z.string() }),
  z.strictObject({ kind: z.literal('guest-freeze'), guest: z.string(), state: z.enum(FROZEN_STATES) }),
  z.strictObject({
    kind: z.enum(['guest-resume', 'guest-oom', 'guest-disk-full', 'guest-disk-freed']),
    guest: z.string(),
  }),
  z.strictObject({ kind: z.enum(['application-die', 'application-revive']), guest: z.string() }),
  z.strictObject({ kind: z.enum(DISK_ACTIONS), host: z.string(), disk: z.string() }),
  z.strictObject({ kind: z.enum(POOL_ACTIONS), host: z.string(), pool: z.string() }),
  z.strictObject({ kind: z.enum(SERVICE_ACTIONS), host: z.string(), service: z.string() }),
  z.strictObject({ kind: z.enum([...RESOURCE_ACTIONS, ...LINK_ACTIONS]), host: z.string() }),
  z.strictObject({ kind: z.enum(['ceph-warn', 'ceph-error', 'ceph-mute', 'ceph-ok']) }),
  z.strictObject({ kind: z.enum(['storage-full', 'storage-freed']), storage: z.string() }),
  z.strictObject({ kind: z.enum(['qdevice-down', 'qdevice-up', 'backup-fail', 'backup-ok']) }),
  z.strictObject({ kind: z.enum(['backup-often', 'backup-miss', 'backup-omit', 'backup-hang']) }),
  z.strictObject({ kind: z.enum(['strip-offline', 'strip-online']), strip: z.string() }),
  z.strictObject({ kind: z.enum(['gateway-down', 'gateway-up', 'mains-off', 'mains-on']) }),
  z.strictObject({ kind: z.literal('set-battery'), ups: z.string(), percent: z.number().min(0).max(100) }),
  z.strictObject({
    kind: z.enum(['ups-silent', 'ups-stale', 'ups-driver-gone', 'ups-heard', 'ups-fsd']),
    ups: z.string(),
  }),
  z.strictObject({ kind: z.enum(Object.keys(CHANNEL_COMMANDS) as [ChannelCommand, ...ChannelCommand[]]) }),
])
const RESULT_SCHEMA = z.strictObject({ ok: z.boolean(), sentence: z.string() })

const MAX_COMMAND_BYTES = 4096

/**
 * A command for a running lab. It can change the simulated environment, control the notification channels, publish
 * package updates, inject a Backup Server fault or start the watchdog of a fresh lab.
 */
export type LabControlCommand =
  | Action
  | { readonly kind: ChannelCommand }
  | { readonly kind: 'new-updates' }
  | { readonly kind: 'start-watchdog' }
  | { readonly kind: 'press-button'; readonly word: string }
  | { readonly kind: 'pbs'; readonly fault: PbsFault }

/** Accepts lab commands on a Unix socket that belongs to the current user. */
export function serveLabControl(
  { lab, channel, phone }: { readonly lab: Lab; readonly channel: LabChannel; readonly phone: LabPhone },
  nodes: SimulatedNodes,
  socket: string,
  startWatchdog?: () => Promise<LabControlResult>,
): Promise<Server> {
  const execute = (command: LabControlCommand) => {
    if (command.kind === 'new-updates') return nodes.publishUpdates()
    if (command.kind === 'start-watchdog')
      return startWatchdog?.() ?? { ok: false, sentence: 'This lab starts its watchdog by itself.' }
    if (command.kind === 'press-button') return phone.press(command.word)
    if (command.kind === 'pbs') {
      const sentence = 'This lab has no Backup Server. Start it with: proxmox-watchdog lab --pbs'
      return lab.backupServer()?.injectFault(command.fault) ?? { ok: false, sentence }
    }
    return isChannelCommand(command) ? channel.applyCommand(command.kind) : lab.applyAction(command)
  }
  const server = createServer((incoming, outgoing) => void handleControlRequest(execute, incoming, outgoing))
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(socket, () => resolve(server))
  })
}

function isChannelCommand(command: LabControlCommand): command is { readonly kind: ChannelCommand } {
  return command.kind in CHANNEL_COMMANDS
}

export type LabControlResult = { readonly ok: boolean; readonly sentence: string }

async function handleControlRequest(
  execute: (command: LabControlCommand) => LabControlResult | Promise<LabControlResult>,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> {
  const respond = (status: number, ok: boolean, sentence: string) => {
    outgoing.writeHead(status, { 'content-type': 'application/json' })
    outgoing.end(JSON.stringify({ ok, sentence }))
  }
  try {
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of incoming as AsyncIterable<Buffer>) {
      bytes += chunk.length
      if (bytes > MAX_COMMAND_BYTES) return respond(413, false, 'The lab command is too large.')
      chunks.push(chunk)
    }
    const command = COMMAND_SCHEMA.safeParse(JSON.parse(Buffer.concat(chunks).toString('utf8')))
    if (!command.success) return respond(400, false, 'Unknown lab command.')
    const result = await execute(command.data as LabControlCommand)
    respond(200, result.ok, result.sentence)
  } catch (error) {
    respond(500, false, `The lab command failed: ${error instanceof Error ? error.message : String(error)}`)
  }
}

/** Sends a command to the running lab. Returns `unavailable` if no lab is running. */
export async function sendLabCommand(
  socket: string,
  command: LabControlCommand,
): Promise<LabControlResult | 'unavailable'> {
  const createRequest = () => request({ socketPath: socket, method: 'POST', path: '/act' })
  const response = await exchange(createRequest, { body: JSON.stringify(command), maxBytes: Number.POSITIVE_INFINITY })
  if (!response.ok) return 'unavailable'
  return (
    RESULT_SCHEMA.safeParse(parseJson(response.text)).data ?? {
      ok: false,
      sentence: 'The lab sent an invalid response.',
    }
  )
}
