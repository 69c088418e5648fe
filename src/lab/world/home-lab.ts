import type { WorldSpec } from './spec.ts'

/**
 * Returns the spec of a typical home lab with one power strip. pve1 to pve3 use outlets 0 to 2, outlet 3 is unused, the
 * NAS uses outlet 4 and pve4 uses outlet 5.
 */
export function homeLab(): WorldSpec {
  const outletSupply = (outlet: number) => [{ strip: 'strip', outlet }]
  return {
    strips: [
      {
        name: 'strip',
        deviceId: '8006A1B2C3D4E5F60718293A4B5C6D7E8F901234',
        aliases: ['pve1', 'pve2', 'pve3', 'unused', 'nas', 'pve4'],
      },
    ],
    hosts: [
      { name: 'pve1', supplies: outletSupply(0) },
      { name: 'pve2', supplies: outletSupply(1) },
      { name: 'pve3', supplies: outletSupply(2) },
      { name: 'pve4', supplies: outletSupply(5) },
      { name: 'nas', cluster: 'storage', supplies: outletSupply(4), bootMs: 180_000 },
    ],
  }
}
