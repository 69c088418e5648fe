// Property tests use a fixed seed, so that a run never fails by chance. Set FAST_CHECK_SEED=random to try other inputs.
import * as fc from 'fast-check'

const { FAST_CHECK_SEED = '20250601' } = process.env
if (FAST_CHECK_SEED !== 'random') fc.configureGlobal({ seed: Number(FAST_CHECK_SEED) })
