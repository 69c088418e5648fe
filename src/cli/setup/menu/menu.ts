import type { ExitStatus } from '../../exit-codes.ts'
import { finishSetup, type SaveOptions } from '../finish.ts'
import { SETUP_STEPS, type SetupOptions } from '../options.ts'
import type { SetupSession } from '../session.ts'
import { STEPS_ON_REQUEST } from '../steps.ts'
import { runWizard } from '../wizard.ts'
import { ALERT_ENTRIES } from './alerts.ts'
import type { MenuEntry, StepRun } from './entry.ts'
import { EQUIPMENT_ENTRIES } from './equipment.ts'
import { WATCHING_ENTRIES } from './watching.ts'

const WHOLE_SETUP: MenuEntry = { title: 'The whole setup again', describe: () => '', ask: async () => ({}) }
const ENTRIES = [...ALERT_ENTRIES, ...WATCHING_ENTRIES, ...EQUIPMENT_ENTRIES, WHOLE_SETUP]
const TITLE_WIDTH = Math.max(...ENTRIES.map(({ title }) => title.length)) + 2

/** Reports whether no option was passed. `start` is true unless `--no-start` was. */
export function hasNoOptions({ start, ...others }: SetupOptions): boolean {
  return start !== false && Object.values(others).every((value) => value === undefined)
}

/** Lists the settings with their present values, and changes the one that the owner picks. */
export async function runMenu(
  session: SetupSession,
  runUninterrupted: SaveOptions['runUninterrupted'],
): Promise<ExitStatus> {
  const { dialogue } = session
  const previousConfiguration = session.configuration()
  const choices = ENTRIES.flatMap(({ title, describe }) => {
    const value = describe(session)
    return value === undefined ? [] : { value: title, label: (title.padEnd(TITLE_WIDTH) + value).trimEnd() }
  })
  const chosen = await dialogue.select('What do you want to change? (Ctrl-C to leave)', choices)
  const stepRun = await ENTRIES.find(({ title }) => title === chosen)?.ask(session)
  if (stepRun) return runAsTyped(session, stepRun, runUninterrupted)
  const display = { showPageUrl: false, showStatus: false }
  return finishSetup(session, { previousConfiguration, confirmByDefault: true, ...display, runUninterrupted })
}

function runAsTyped(
  session: SetupSession,
  { step, options = {} }: StepRun,
  runUninterrupted: SaveOptions['runUninterrupted'],
): Promise<ExitStatus> {
  session.dialogue.addOptions(options)
  const steps = SETUP_STEPS.filter((each) => (step === undefined ? !STEPS_ON_REQUEST.includes(each) : each === step))
  return runWizard(session, steps, step, runUninterrupted)
}
