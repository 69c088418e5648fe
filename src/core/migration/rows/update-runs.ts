import { type OldAction, type OldActionHost, toActionKey } from './update-actions.ts'

type OldHostUpdate = OldActionHost & {
  readonly step: string
  readonly work?: object
  readonly reboot?: { readonly survivor?: string }
  readonly proof?: { readonly kind: string; readonly mappingHash?: string }
  readonly guests?: readonly { readonly guest: string; readonly name: string }[]
  readonly leftToHa?: readonly string[]
  readonly notes?: readonly string[]
}

type OldUpdateRunRow = {
  readonly kind?: string
  readonly isProof?: true
  readonly drain?: string
  readonly hosts: readonly OldHostUpdate[]
  readonly lastAction?: OldAction
}

/** A test or a drain was stored as an update with `isProof`, which an older instance of a pair could finish. */
export function upgradeUpdateRunRow({ isProof, ...run }: OldUpdateRunRow): object {
  const { hosts, lastAction } = run
  const testKind = isProof && hosts[0]?.proof?.kind
  const kind = run.kind ?? (run.drain === undefined ? (testKind ?? 'update') : 'drain')
  const currentHost = hosts.find(({ step }) => step !== 'finished')
  return {
    ...run,
    kind,
    hosts: hosts.map((host) => ({ ...removePlaceholders(host, kind), ...readNotes(host) })),
    ...(lastAction && { lastAction: { ...lastAction, key: toActionKey(lastAction, currentHost) } }),
  }
}

/**
 * For that instance, a test and a drain had `work` without packages, a drain had a `reboot`, and a timer test had a
 * `mappingHash`. Of these only the reboot's `survivor` meant something.
 */
function removePlaceholders({ work, reboot, proof, ...host }: OldHostUpdate, kind: string): object {
  const { survivor, ...rebootProgress } = reboot ?? {}
  const { mappingHash: _, ...timerTest } = proof ?? {}
  return {
    ...host,
    ...(work && kind === 'update' && { work }),
    ...(reboot && kind !== 'drain' && { reboot: rebootProgress }),
    ...(survivor !== undefined && { survivor }),
    ...(proof && { proof: proof.kind === 'timer-test' ? timerTest : proof }),
  }
}

/** Up to 0.2.0, these two facts were only in the notes for the final report. */
function readNotes({ host, guests = [], leftToHa = [], notes = [] }: OldHostUpdate): object {
  const notedIds = guests
    .filter(({ name }) => notes.includes(`HA did not move ${name} on request, so it chose the node itself.`))
    .map(({ guest }) => guest)
  const wasTestSkipped = notes.some((note) => note.startsWith(`The recovery of ${host} was not tested.`))
  return {
    ...(notedIds.length > 0 && { leftToHa: [...new Set([...leftToHa, ...notedIds])] }),
    ...(wasTestSkipped && { testSkipped: true }),
  }
}
