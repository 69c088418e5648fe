import type { Hold } from '../codes.ts'

/** Something that works, and would stop for a restart. Decisions read `id`, and messages show `title`. */
export type Interruption = { readonly id: string; readonly title: string }

/** A reason to think twice about an order. `subjects` is what a ring has to name, if it can stand in for the warning. */
export type OrderWarning = Hold & { readonly subjects?: readonly Interruption[] }
