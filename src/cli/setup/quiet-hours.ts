import { localTimeZone } from '../../app/alerting/local-time.ts'
import { timeZone } from '../../config/values.ts'
import { describeLength, describeZone, EXAMPLE, NONE, parseQuietHours, type WrittenHours } from './quiet-hours-text.ts'
import type { SetupResult, SetupSession } from './session.ts'

const PATH = ['alerts', 'quietHours']

/** Sets `alerts.quietHours` from its option. Without the option, it asks only a person who has a channel. */
export async function chooseQuietHours(session: SetupSession): Promise<void> {
  const { dialogue } = session
  if (!dialogue.has('quietHours')) {
    const hasChannel = session.configuration().alerting.channels.length > 0
    if (!dialogue.isAttended || !hasChannel) return
  }
  dialogue.print('plain', describeEffect(session))
  await session.attempt(() => askForQuietHours(session))
  const hours = readHours(session)
  if (hours === undefined) return dialogue.print('plain', 'There are no quiet hours.')
  const zone =
    hours.timeZone === undefined
      ? `the time zone of the watchdog’s machine, which is ${describeZone(findMachineZone() ?? 'UTC')} here`
      : describeZone(hours.timeZone)
  dialogue.print('good', `Quiet hours last ${describeLength(hours)}, from ${hours.from} to ${hours.to} in ${zone}.`)
}

export function describeQuietHours(session: SetupSession): string {
  const hours = readHours(session)
  return hours === undefined ? NONE : `${hours.from}-${hours.to} ${hours.timeZone ?? ''}`.trimEnd()
}

function describeEffect(session: SetupSession): string {
  const held = 'Quiet hours hold back warnings, such as a failed backup, and notices until they end.'
  const effect =
    session.configuration().alerting.alerts.ring !== 'critical'
      ? `${held} That includes a failure that is being repaired. Critical alerts that need you, and a guest that a failure has left down, still ring at once.`
      : `${held} Critical alerts still ring at once. A guest without "Start at boot" that a failure has left down is only a warning, unless you set alerts.ring to when-needed.`
  if (session.draft.get(['applications', 'discover']) !== true) return effect
  return `${effect} A dead application that only warns waits too.`
}

const readHours = ({ draft }: SetupSession) => draft.get(PATH) as WrittenHours | undefined

/** Returns undefined for UTC, which is also what a machine without a time zone reports. */
function findMachineZone(): string | undefined {
  return timeZone().safeParse(localTimeZone()).data
}

async function askForQuietHours(session: SetupSession): Promise<SetupResult> {
  const { dialogue, draft } = session
  const current = readHours(session)
  const currentText = current === undefined ? NONE : `${current.from}-${current.to}`
  // The zone is written down, because the service or another instance may not have the one of this shell.
  const defaultZone = current?.timeZone ?? findMachineZone()
  const hint = current === undefined ? 'Enter for none' : `Enter keeps ${currentText}, "${NONE}" removes them`
  const example =
    defaultZone === undefined ? `${EXAMPLE} Europe/Berlin` : `${EXAMPLE}, optionally followed by another time zone`
  const message = `Quiet hours in ${defaultZone ?? 'UTC'}, such as ${example} (${hint})`
  const answer = await dialogue.text(message, { option: 'quietHours' })
  if (answer === '') return { ok: true }
  if (answer.toLowerCase() === NONE) {
    draft.remove(PATH)
    return { ok: true }
  }
  const parsed = parseQuietHours(answer, defaultZone)
  if (!parsed.ok) return parsed
  if (parsed.warning !== undefined) dialogue.print('warning', parsed.warning)
  draft.set(PATH, parsed.hours)
  return parsed
}
