type OldStartAttempt = { readonly purpose: string; readonly occasion?: string }

export type OldHostRow = {
  readonly waking?: OldStartAttempt
  readonly verifying?: { readonly outlets?: readonly string[] }
  readonly mappingVerifiedAt?: object
  readonly proofs?: readonly { readonly by?: string }[]
  readonly proxmoxPortAddress?: string
  readonly outage?: { readonly verdict: string; readonly recoveredAt?: object; readonly noticeMs?: number }
}

/** Marks a row that only the configuration can complete. `../finish.ts` does that. */
export function upgradeHostRow(row: OldHostRow): object {
  const { waking, verifying } = row
  const isIncomplete = lacksTestedOutlets(row) || lacksTestProof(row) || lacksProxmoxAnswer(row)
  return {
    ...row,
    ...(waking && { waking: upgradeStartAttempt(waking) }),
    ...(verifying && { verifying: { ...verifying, outlets: verifying.outlets ?? [] } }),
    ...(isIncomplete && { awaitsConfiguration: true }),
  }
}

/** Every automatic start had the purpose `recovery`, and `occasion` told them apart. */
function upgradeStartAttempt({ occasion, ...attempt }: OldStartAttempt): object {
  return { ...attempt, purpose: occasion ?? attempt.purpose }
}

/** Version 0.1.0 did not store which outlets `outlets verify` was testing. */
export const lacksTestedOutlets = ({ verifying }: OldHostRow) => verifying !== undefined && !verifying.outlets?.length

/** Version 0.1.0 stored only the time of a successful `outlets verify`. */
export const lacksTestProof = ({ mappingVerifiedAt, proofs = [] }: OldHostRow) =>
  mappingVerifiedAt !== undefined && !proofs.some(({ by }) => by === 'test')

/** Releases that did not store an answer on port 8006 timed an outage only if they had seen the host up. */
export const lacksProxmoxAnswer = ({ proxmoxPortAddress, outage }: OldHostRow) =>
  proxmoxPortAddress === undefined &&
  outage?.verdict === 'wedged' &&
  outage.recoveredAt === undefined &&
  outage.noticeMs !== undefined
