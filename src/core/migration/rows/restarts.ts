type OldRestart = {
  readonly stage?: string
  readonly announcedMs?: number
  readonly outageMs?: number
  readonly sentence?: string
  readonly overdueIds?: readonly string[]
  readonly earlier?: OldRestart
}
type OldRow = {
  readonly down?: readonly { readonly id: string; readonly outageMs: number }[]
  readonly restart?: OldRestart
  readonly restarts?: readonly { readonly wallMs: number }[]
}

const CANCELLED = 'The restart of the guest was cancelled.'

/** Up to 0.10.0, a restart stored neither its evidence nor its outcome. A support file has no list of what is down. */
export function upgradeRestart(row: OldRow): object {
  const { restart, down, restarts = [] } = row
  if (restart === undefined) return row
  const { stage, outageMs, announcedMs = Number.POSITIVE_INFINITY } = restart
  const wasSent = stage === 'sent' || (stage === 'failed' && restarts.some(({ wallMs }) => wallMs >= announcedMs))
  const overdueIds = restart.overdueIds ?? down?.flatMap((each) => (each.outageMs === outageMs ? each.id : []))
  return {
    ...(wasSent && { restartedOutageMs: outageMs }),
    ...row,
    restart: { ...markCancellation(restart), ...(stage === 'announced' && overdueIds && { overdueIds }) },
  }
}

/** Only its sentence told a cancelled restart from one that had failed. */
function markCancellation(restart: OldRestart): OldRestart {
  return {
    ...restart,
    ...(restart.sentence === CANCELLED && { wasCancelled: true }),
    ...(restart.earlier && { earlier: markCancellation(restart.earlier) }),
  }
}
