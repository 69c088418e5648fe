import type { Proof } from '../core/evidence/types.ts'
import type { configurationOf } from './resolve.ts'

/**
 * A configuration that was accepted, in the program's units. Its fields are declared in `schema/`; `resolve.ts` adds those
 * that follow from others. Secrets are references (`Secret`), never values.
 */
export type Configuration = ReturnType<typeof configurationOf>
export type HostConfiguration = Configuration['hosts'][number]
export type PowerDeviceConfiguration = Configuration['powerDevices'][number]

/** One probe of one host. `settings` is the output of the kind's own schema: only its kind knows what is in it. */
export type ProbeConfiguration = {
  /** Unique within the host: the kind, with the port where it has one, such as `https:8006`. */
  readonly name: string
  readonly kind: string
  readonly settings: unknown
  readonly proves: Proof
}
