import { listUnwatchedStorages } from './backup-server.ts'
import type { Choice } from './dialogue.ts'
import { hasInstalledRepairs } from './node-package.ts'
import { OPTIONS_BY_OPTIONAL_STEP, type SetupStep } from './options.ts'
import type { SetupSession } from './session.ts'
import { findLoneNode } from './ssh.ts'

/** A line in the list of what the watchdog could do. */
export type Offer = Choice & {
  readonly isTicked?: boolean
  /** Prints what the owner should know before they choose. */
  readonly explain?: () => Promise<void> | void
  readonly record: (isAccepted: boolean) => void
}

/** Asks about the repairs and the optional steps in one list. Without a terminal, none is accepted. */
export async function askAboutOffers(
  { dialogue }: SetupSession,
  repairs: readonly Offer[],
  steps: readonly Offer[],
): Promise<void> {
  const offers = [...repairs, ...steps]
  if (offers.length === 0) return
  for (const { explain } of offers) await explain?.()
  const question = repairs.length > 0 ? 'What should the watchdog do?' : 'What else do you want to set up?'
  const accepted = await dialogue.multiselect(question, offers, {
    initialValue: offers.filter(({ isTicked }) => isTicked).map(({ value }) => value),
    unattendedDefault: [],
  })
  for (const { value, record } of offers) record(accepted.includes(value))
}

/** Takes the optional steps that no option calls for out of `steps`, and returns the offers that put them back. */
export async function offerOptionalSteps(session: SetupSession, steps: Set<SetupStep>): Promise<Offer[]> {
  const { dialogue } = session
  const loneNode = findLoneNode(session)
  const timerHint = loneNode === undefined ? '' : `so that ${loneNode} can reset itself after a hang, and `
  const packageHint = hasInstalledRepairs(session, loneNode) ? '' : ' and the node package'
  const choices = [
    { value: 'power', label: 'Use a smart strip, plug, PDU or BMC', hint: 'to power-cycle a dead host' },
    { value: 'ups', label: 'Use a UPS', hint: 'to shut down hosts during a power failure' },
    { value: 'ssh', label: 'Use SSH', hint: `${timerHint}for rolling updates${packageHint}` },
    {
      value: 'pbs',
      label: `Watch ${loneNode === undefined ? 'the cluster’s' : 'your'} Backup Server`,
      hint: 'its snapshots, jobs and datastores',
    },
  ] as const
  const offers: Offer[] = []
  for (const choice of choices) {
    const step = choice.value
    if (!steps.has(step) || dialogue.hasAnyOption(...OPTIONS_BY_OPTIONAL_STEP[step])) continue
    steps.delete(step)
    // A watchdog usually runs on its lone node, and could not turn that on again.
    if (step === 'power' && loneNode !== undefined) continue
    if (step === 'pbs' && (!dialogue.canPrompt || (await listUnwatchedStorages(session)).length === 0)) continue
    offers.push({
      ...choice,
      record(isAccepted) {
        if (isAccepted) steps.add(step)
      },
    })
  }
  return offers
}
