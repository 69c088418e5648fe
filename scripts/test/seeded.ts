// A run never fails by chance. FAST_CHECK_SEED=random looks further.
import fc from 'fast-check'

const { FAST_CHECK_SEED = '20250601' } = process.env
if (FAST_CHECK_SEED !== 'random') fc.configureGlobal({ seed: Number(FAST_CHECK_SEED) })
