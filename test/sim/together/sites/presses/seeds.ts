/** CI plays these seeds, and they have to notice the planted faults. */
export const USUAL_SEEDS = '1-20,94'
