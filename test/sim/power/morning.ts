import type { PowerNight } from './power-night.ts'

const MAX_S = 8 * 3_600

/** Heals every fault, waits for the end of the power failure, and returns all violations and anything not restored. */
export function trouble(night: PowerNight): readonly string[] {
  const { world } = night
  night.storeOk = true
  night.healed = true
  for (const unit of Object.values(world.units)) unit.heard = true
  world.mains(true)
  night.until(() => night.outage() === undefined, MAX_S)
  night.run(600)
  return [
    ...night.broken,
    ...world.broken,
    ...Object.values(world.hosts).flatMap(({ name, state }) => (state === 'up' ? [] : [`${name} is ${state}`])),
    ...Object.values(world.guests).flatMap(({ id, running }) => (running ? [] : [`${id} does not run`])),
    ...(world.haArmed ? [] : ['HA is not armed']),
    ...[...world.cephFlags].map((flag) => `Ceph still has ${flag}`),
    ...(night.outage() === undefined ? [] : ['the failure is not over']),
    ...Object.values(night.state.requests).flatMap(({ purpose, target }) =>
      purpose === 'ups' ? [`a request for ${target} is left`] : [],
    ),
  ]
}
