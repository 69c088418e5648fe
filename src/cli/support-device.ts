import { loadConfiguration } from '../app/configuration/load.ts'
import { recordDevice } from '../app/support/device/record.ts'
import type { DeviceRecording } from '../app/support/device/recording.ts'
import { formatProblems } from '../config/problem.ts'
import { formatCount } from '../core/format.ts'
import { type Cli, fail } from './cli.ts'
import type { ExitStatus } from './exit-codes.ts'
import { loadStoredState } from './stored-state.ts'
import { describeSentences } from './support-warnings.ts'
import { writeNewFile } from './write-new-file.ts'

/** Runs `support FILE --device NAME`. A device that fails is worth reporting, so that is not an error. */
export async function reportDevice(cli: Cli, file: string, name: string, withSentences = false): Promise<ExitStatus> {
  const loaded = loadConfiguration({ env: cli.env, file: cli.globalOptions().config })
  if (!loaded.ok) return fail(cli, { exit: 'configuration', sentence: formatProblems(loaded.problems) })
  const { configuration } = loaded
  const state = await loadStoredState(configuration.stateDirectory)
  const recorded = await recordDevice(configuration, name, state, withSentences)
  if (!recorded.ok) return fail(cli, { exit: 'usage', sentence: recorded.sentence })
  const written = writeNewFile(file, `${JSON.stringify(recorded.recording, null, 2)}\n`)
  if (!written.ok) return fail(cli, written)
  const { out } = cli.terminal
  out(`Wrote ${file}. Nothing was switched, and the file was not sent anywhere.`)
  for (const line of describeContents(name, recorded.recording)) out(`  - ${line}`)
  if (recorded.omittedAnswers > 0) out(`The size limit left out ${formatCount(recorded.omittedAnswers, 'response')}.`)
  if (recorded.failure !== undefined) out(`The watchdog could not read the device: ${recorded.failure}`)
  out('Names, addresses and serial numbers are replaced, and unknown fields keep only their name and type.')
  out(describeSentences(withSentences))
  out('The file has no password, token or handshake. Read it before you attach it to an issue.')
  return 'ok'
}

function describeContents(name: string, { driver, model, firmware, answers, measured }: DeviceRecording): string[] {
  const cycles = measured.flatMap((outlet) => outlet.cycles).length
  const cyclesLine =
    cycles === 0
      ? 'no power cycle yet; after `outlets verify HOST`, a new file also confirms that the device switches'
      : `the times of ${formatCount(cycles, 'power cycle')}`
  return [
    `the model (${model ?? 'unknown'}) and firmware (${firmware ?? 'unknown'}) of ${name}`,
    `${formatCount(answers.length, 'response')} to read-only requests`,
    ...(driver === 'ups' ? [] : [cyclesLine]),
  ]
}
