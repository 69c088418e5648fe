import type { Clock } from '../../ports/clock.ts'
import type { UpsCommandResult } from '../../ports/ups.ts'
import { NutConnection } from './connection.ts'
import type { NutOutcome } from './protocol.ts'
import type { NutUpsSettings } from './settings.ts'

const TRACKING_POLL_INTERVAL_MS = 500
const TRACKING_TIMEOUT_MS = 15_000

/** Runs `action` on a new connection and closes the connection afterwards. */
async function withConnection<T>(
  unit: NutUpsSettings,
  timeoutMs: number,
  action: (connection: NutConnection) => Promise<NutOutcome<T>>,
): Promise<NutOutcome<T>> {
  const opened = await NutConnection.open(unit, timeoutMs)
  if (!opened.ok) return opened
  const outcome = await action(opened.value)
  opened.value.close()
  return outcome
}

export function listCommands(unit: NutUpsSettings, timeoutMs: number): Promise<NutOutcome<readonly string[]>> {
  return withConnection(unit, timeoutMs, async (connection) => {
    const rows = await connection.list('CMD', unit.upsName)
    return rows.ok ? { ok: true, value: rows.value.map(([, , name = '']) => name) } : rows
  })
}

/** Returns the number of clients that are logged in for a UPS, including the primary, if upsd reports it. */
export async function readLoginCount(connection: NutConnection, upsName: string): Promise<number | undefined> {
  const reply = await connection.sendCommand('GET', 'NUMLOGINS', upsName)
  return reply.ok && /^\d+$/.test(reply.value[2] ?? '') ? Number(reply.value[2]) : undefined
}

/** Counts the logins on a connection of its own, so that a server which ignores the request cannot stall the polls. */
export async function countLoginsSeparately(unit: NutUpsSettings, timeoutMs: number, signal: AbortSignal) {
  const opened = await NutConnection.open(unit, timeoutMs, signal)
  return opened.ok ? readLoginCount(opened.value, unit.upsName).finally(() => opened.value.close()) : undefined
}

/**
 * Runs a NUT instant command and waits for the UPS driver to accept it. The command's status must be polled, because an
 * OK from upsd means only that the command was forwarded to the driver.
 */
export function runCommand(
  unit: NutUpsSettings,
  command: string,
  clock: Clock,
  timeoutMs: number,
): Promise<UpsCommandResult> {
  return sendCommandAndWait(unit, ['INSTCMD', unit.upsName, command], command, clock, timeoutMs)
}

/** Sets a writable variable such as `battery.charge.low` and waits for the UPS driver to accept the new value. */
export function setVariable(
  unit: NutUpsSettings,
  { variable, value }: { readonly variable: string; readonly value: string },
  clock: Clock,
  timeoutMs: number,
): Promise<UpsCommandResult> {
  const words = ['SET', 'VAR', unit.upsName, variable, value]
  return sendCommandAndWait(unit, words, `${variable} = ${value}`, clock, timeoutMs)
}

/**
 * Sets the forced shutdown (FSD) flag, which shuts down every client of the UPS. It requires the PRIMARY role, which is
 * called MASTER before NUT 2.8.
 */
export async function forceShutdown(unit: NutUpsSettings, timeoutMs: number): Promise<UpsCommandResult> {
  const outcome = await withConnection(unit, timeoutMs, async (connection) => {
    const primary = await connection.sendCommand('PRIMARY', unit.upsName)
    const isLegacyServer = !primary.ok && primary.code === 'not-supported'
    const granted = isLegacyServer ? await connection.sendCommand('MASTER', unit.upsName) : primary
    return granted.ok ? connection.sendCommand('FSD', unit.upsName) : granted
  })
  if (!outcome.ok) return outcome
  return {
    ok: true,
    code: 'done',
    sentence: `The forced shutdown (FSD) flag has been set on ${unit.name}. All its NUT clients will now shut down.`,
  }
}

async function sendCommandAndWait(
  unit: NutUpsSettings,
  words: readonly string[],
  description: string,
  clock: Clock,
  timeoutMs: number,
): Promise<UpsCommandResult> {
  const outcome = await withConnection(unit, timeoutMs, async (connection): Promise<NutOutcome<string>> => {
    const trackingResponse = await connection.sendCommand('SET', 'TRACKING', 'ON')
    const response = await connection.sendCommand(...words)
    if (!response.ok) return response
    const id = trackingResponse.ok && response.value[1] === 'TRACKING' ? response.value[2] : undefined
    return id === undefined ? { ok: true, value: 'SENT' } : pollCommandStatus(connection, id, clock)
  })
  if (!outcome.ok) return outcome
  if (outcome.value === 'SUCCESS') return { ok: true, code: 'done', sentence: `${unit.name} accepted ${description}.` }
  if (outcome.value === 'SENT' || outcome.value === 'PENDING') {
    return {
      ok: true,
      code: 'sent',
      sentence: `${description} was sent to ${unit.name}, which has not confirmed it yet.`,
    }
  }
  return { ok: false, code: 'refused', sentence: `${unit.name} rejected ${description}: ${outcome.value}.` }
}

async function pollCommandStatus(connection: NutConnection, id: string, clock: Clock): Promise<NutOutcome<string>> {
  const deadlineMs = clock.now().monoMs + TRACKING_TIMEOUT_MS
  for (;;) {
    const response = await connection.sendCommand('GET', 'TRACKING', id)
    if (!response.ok) return response
    const state = response.value.join(' ')
    if (state !== 'PENDING' || clock.now().monoMs >= deadlineMs) return { ok: true, value: state }
    await clock.sleep(TRACKING_POLL_INTERVAL_MS)
  }
}
