// The parts of the real program that the simulation runs. They are in one module, so that a mutant can replace them.
export { PeriodicDeviceChecker } from '../../../src/engine/device-checks.ts'
export { DeviceQueues } from '../../../src/engine/device-queues.ts'
export { Engine } from '../../../src/engine/engine.ts'
export { LeadershipCoordinator } from '../../../src/engine/pair/pair.ts'
export { RoundScheduler } from '../../../src/engine/round-scheduler.ts'
