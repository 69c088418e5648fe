import type { CrashPlan, CrashPoint, Fate } from './watch.ts'

/** Planned crashes that have not happened yet. */
export class Crashes {
  #planned: { readonly plan: CrashPlan; left: number }[] = []

  plan(plan: CrashPlan): void {
    this.#planned.push({ plan, left: plan.nth })
  }

  forget(): void {
    this.#planned = []
  }

  /** Returns what happens to the process if it crashes at this point, or undefined if it keeps running. */
  at(point: CrashPoint): Fate | undefined {
    for (const crash of this.#planned) {
      if (crash.plan.point !== point) continue
      if (crash.left > 0) {
        crash.left -= 1
        continue
      }
      this.#planned = this.#planned.filter((each) => each !== crash)
      return crash.plan.fate
    }
    return undefined
  }
}
