import { z } from 'zod'
import type { Registries } from '../registry.ts'
import { entryName, isSafeObjectKey, RESERVED_NAME_MESSAGE } from '../values.ts'
import { section } from './section.ts'

export const DEFAULT_MAX_WATTS = 150
const MAX_OUTLETS = 256

/** The schema of an outlet, given by number or by the device's name for it. The parsed value is always a string. */
export const outletIdSchema = () =>
  z
    .union([
      z.int('expected a whole number').min(0, 'outlet numbers cannot be negative').max(100_000),
      z
        .string()
        .regex(/^(?!\s)[^\p{Cc}]{1,128}(?<!\s)$/u, 'expected an outlet name without leading or trailing spaces')
        .refine(isSafeObjectKey, RESERVED_NAME_MESSAGE),
    ])
    .transform(String)

const outletSchema = section({
  outlet: outletIdSchema().describe(
    'The outlet’s number or name, as listed by `discover`. Kasa and Shelly count from 0.',
  ),
  label: z.string().max(64).optional().describe('A label that describes what is plugged into the outlet.'),
  protected: z
    .boolean()
    .default(false)
    .describe(
      'A protected outlet is never switched automatically, and switching it manually requires `--protected`. No host may be mapped to it.',
    ),
  maxWatts: z
    .number()
    .positive('expected more than 0 watts')
    .max(100_000)
    .default(DEFAULT_MAX_WATTS)
    .describe('An alert fires if the outlet keeps drawing more than this many watts.'),
})

/** The keys that all power devices have. */
const commonKeys = {
  name: entryName().describe('Name of the device. Hosts refer to it by this name.'),
  outlets: z
    .array(outletSchema)
    .max(MAX_OUTLETS)
    .prefault([])
    .describe('Per-outlet settings: label, protection and power limit. Other outlets do not need to be listed.'),
}

export type ParsedDevice = Readonly<z.output<z.ZodObject<typeof commonKeys>> & { driver: string }>

/** Returns the schema of a power device, which combines the common keys with those of each driver. */
export function powerDeviceSchema(drivers: Registries['drivers']) {
  const variants = Object.values(drivers).map((declaration) => {
    for (const key of ['name', 'driver', 'outlets']) {
      // These keys are common to all power devices. A driver that declared one of them would silently conflict with the
      // common definition.
      if (key in declaration.schema.shape) throw new TypeError(`driver ${declaration.driver} declares the key ${key}`)
    }
    const driver = z.literal(declaration.driver).describe('The driver that controls the device.')
    return declaration.schema.safeExtend({ ...commonKeys, driver })
  })
  return z.discriminatedUnion('driver', variants as never)
}
