import type { Arrival } from '../../problems/audience.ts'

/** Reports whether a message wakes the owner. The title of a message begins with an emoji and its severity. */
export const isRing = ({ how, text }: Arrival) => how === 'post' && /^\S+ (?:CRITICAL|EMERGENCY)\b/.test(text)
