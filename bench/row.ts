/** One line of the table: ours beside a peer, or a limit, measured in the same run. */
export type BenchRow = {
  readonly name: string
  readonly ours: number
  readonly peer: number
  /** ours / peer. */
  readonly ratio: number
  /** In words: `<= 1.5 x`, `110 MB`. */
  readonly limit: string
  readonly unit: string
  readonly ok: boolean
}

/** A part that cannot be measured here, and why: printed, and no failure. */
export type BenchSkip = { readonly name: string; readonly skipped: string }

export type BenchModule = () => Promise<readonly (BenchRow | BenchSkip)[]>

type Figures = Pick<BenchRow, 'name' | 'ours' | 'peer' | 'unit'>

/** Returns a row that is only reported. */
export function unlimited(figures: Figures): BenchRow {
  return { ...figures, ratio: figures.ours / figures.peer, limit: 'none', ok: true }
}

/** Returns a row whose limit is a multiple of its peer. */
export function atMost(times: number, figures: Figures): BenchRow {
  return { ...unlimited(figures), limit: `<= ${times} x`, ok: figures.ours <= times * figures.peer }
}

export function atLeast(times: number, figures: Figures): BenchRow {
  return { ...unlimited(figures), limit: `>= ${times} x`, ok: figures.ours >= times * figures.peer }
}

/** Returns the row of a size or a count. Its limit is absolute, since it does not depend on the speed of the machine. */
export function within(max: number, { peer = max, ...figures }: Omit<Figures, 'peer'> & { peer?: number }): BenchRow {
  return { ...unlimited({ ...figures, peer }), limit: `${max} ${figures.unit}`, ok: figures.ours <= max }
}
