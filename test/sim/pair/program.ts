// What the simulation runs of the real program. In one module, so that a mutant can stand in for it.
export { DeviceChecks } from '../../../src/engine/device-checks.ts'
export { DeviceQueues } from '../../../src/engine/device-queues.ts'
export { Engine } from '../../../src/engine/engine.ts'
export { Pair } from '../../../src/engine/pair/pair.ts'
export { Rounds } from '../../../src/engine/rounds.ts'
