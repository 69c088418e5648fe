import { formatForcedShutdownWarning } from '../../api/text/actions.ts'
import { NO_UPS_MESSAGE } from '../../api/text/ups.ts'
import type { Result } from '../../core/result.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client, CliFailure } from '../client.ts'
import { confirm } from '../confirm.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { isUnreadable, toUnsentFailure } from '../unreadable-reply.ts'

export type BatteryTestOptions = { readonly deep?: boolean; readonly stop?: boolean; readonly yes?: boolean }

/** The UPS driver can be slow to confirm a command. */
const COMMAND_TIMEOUT_MS = 40_000
const DEEP_TEST_WARNING =
  'A deep test drains the battery until it is low. Some UPSes report the test as a power failure, which would start shutting down the cluster. Reduce the load first if you can.'

/** Implements `ups test`, which starts or stops a battery test with a command that the UPS supports. */
export async function testBattery(cli: Cli, ups: string | undefined, options: BatteryTestOptions): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const unit = await selectUps(found.client, ups)
  if (!unit.ok) return fail(cli, unit)
  const commandsReply = await found.client.call('upsCommands', {
    query: { ups: unit.name },
    timeoutMs: COMMAND_TIMEOUT_MS,
  })
  if (!commandsReply.ok) return fail(cli, toUnsentFailure(commandsReply))
  if (!commandsReply.value.ok) return fail(cli, { exit: 'no', sentence: commandsReply.value.sentence })
  const command = chooseTestCommand(commandsReply.value.commands, options)
  if (command === undefined) {
    const tests = commandsReply.value.commands.filter((name) => name.startsWith('test.'))
    const supportedText = tests.length === 0 ? 'it has no battery tests' : `it supports ${tests.join(', ')}`
    return fail(cli, { exit: 'no', sentence: `UPS ${unit.name} does not support this test: ${supportedText}.` })
  }
  const isDeep = options.deep === true && options.stop !== true
  const confirmation = isDeep ? await confirm(cli, DEEP_TEST_WARNING, options.yes === true) : { ok: true as const }
  if (!confirmation.ok) return fail(cli, confirmation)
  const reply = await found.client.call('upsCommand', {
    body: { ups: unit.name, command },
    timeoutMs: COMMAND_TIMEOUT_MS,
  })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: reply.value.sentence })
  cli.terminal.out(
    `${reply.value.sentence} The result will appear in \`ups status\`, and the UpsTestFailed alert will fire if the test fails.`,
  )
  return 'ok'
}

/** Chooses the test command. Some UPSes have only a generic test instead of a quick one. */
function chooseTestCommand(
  supportedCommands: readonly string[],
  { deep, stop }: BatteryTestOptions,
): string | undefined {
  const candidates =
    stop === true
      ? ['test.battery.stop']
      : deep === true
        ? ['test.battery.start.deep']
        : ['test.battery.start.quick', 'test.battery.start']
  return candidates.find((name) => supportedCommands.includes(name))
}

/** Implements `ups set`, which changes a variable of a UPS. */
export async function setUpsVariable(
  cli: Cli,
  variable: string,
  value: string,
  options: { readonly ups?: string },
): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const unit = await selectUps(found.client, options.ups)
  if (!unit.ok) return fail(cli, unit)
  const body = { ups: unit.name, variable, value }
  const reply = await found.client.call('upsSet', { body, timeoutMs: COMMAND_TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: reply.value.sentence })
  cli.terminal.out(reply.value.sentence)
  return 'ok'
}

/** Implements `ups fsd`, which makes every client of the UPS shut down immediately. */
export async function forceUpsShutdown(
  cli: Cli,
  ups: string | undefined,
  options: { readonly yes?: boolean },
): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const unit = await selectUps(found.client, ups)
  if (!unit.ok) return fail(cli, unit)
  const confirmation = await confirm(cli, formatForcedShutdownWarning(unit.name), options.yes === true)
  if (!confirmation.ok) return fail(cli, confirmation)
  const reply = await found.client.call('upsForce', { body: { ups: unit.name }, timeoutMs: COMMAND_TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: reply.value.sentence })
  cli.terminal.out(reply.value.sentence)
  return 'ok'
}

/** Returns the named UPS, or the only one if no name was given. */
async function selectUps(client: Client, ups: string | undefined): Promise<Result<{ name: string }, CliFailure>> {
  const reply = await client.call('ups')
  // The watchdog checks the name too.
  if (isUnreadable(reply) && ups !== undefined) return { ok: true, name: ups }
  if (!reply.ok) return toUnsentFailure(reply)
  const names = reply.value.units.map(({ name }) => name)
  if (names.length === 0) return { ok: false, exit: 'no', sentence: NO_UPS_MESSAGE }
  const name = ups ?? (names.length === 1 ? names[0] : undefined)
  if (name !== undefined && names.includes(name)) return { ok: true, name }
  const sentence = ups === undefined ? 'Specify a UPS.' : `There is no UPS named ${ups}.`
  return { ok: false, exit: 'usage', sentence: `${sentence} Configured: ${names.join(', ')}.` }
}
