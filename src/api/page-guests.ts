import type { GuestRow, Tone } from './page.ts'

/** A guest on the overview. It has no load figures, because the feed sends a row again whenever it changes. */
export type GuestTile = Pick<
  GuestRow,
  'id' | 'vmid' | 'name' | 'node' | 'state' | 'tone' | 'lastBackup' | 'backupProblem'
> & {
  readonly group: 'trouble' | 'running' | 'stopped'
  /** The watched applications, with failing ones first. */
  readonly applications: readonly { readonly name: string; readonly state: string; readonly tone: Tone }[]
  /** The title of a problem that the other fields do not show, such as a full disk. */
  readonly problem?: string
}

/** These numbers cover all guests, also on a site that is too large to give each a tile. */
export type GuestCounts = Readonly<Record<GuestTile['group'], number>> & {
  readonly backupProblems: number
}
