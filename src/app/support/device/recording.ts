import { z } from 'zod'

export const RECORDING_FORMAT = 'proxmox-watchdog-device/1'

/** A request and its answer, with only the allowed fields. `text` is the outline of an answer that is not JSON. */
const answerSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('http'),
    request: z.string(),
    status: z.int(),
    location: z.string().optional(),
    json: z.unknown().optional(),
    text: z.string().optional(),
  }),
  z.strictObject({
    kind: z.literal('kasa'),
    request: z.string(),
    json: z.unknown().optional(),
    text: z.string().optional(),
  }),
  z.strictObject({ kind: z.literal('nut'), request: z.string(), lines: z.array(z.string()) }),
  z.strictObject({
    kind: z.literal('program'),
    request: z.string(),
    /** Undefined if the program did not exit by itself. */
    exitCode: z.int().optional(),
    stdout: z.array(z.string()),
    stderr: z.array(z.string()),
  }),
])
export type RecordedAnswer = z.infer<typeof answerSchema>

const outletSchema = z.strictObject({
  outlet: z.string(),
  state: z.enum(['on', 'off', 'unknown']),
  watts: z.number().optional(),
  timer: z.string().optional(),
  faults: z.array(z.string()).optional(),
})

const upsSchema = z.strictObject({
  status: z.array(z.string()),
  chargePercent: z.number().optional(),
  runtimeMs: z.number().optional(),
  loadPercent: z.number().optional(),
  watts: z.number().optional(),
  inputVolts: z.number().optional(),
})

/** The result that the driver read from the answers. A replay must come to the same result. */
const resultSchema = z.union([
  z.strictObject({ outlets: z.array(outletSchema) }),
  z.strictObject({ ups: upsSchema }),
  z.strictObject({ error: z.string() }),
])
export type RecordedResult = z.infer<typeof resultSchema>

const measuredOutletSchema = z.strictObject({
  outlet: z.string(),
  /** Whether a power cycle or a load test has shown that the outlet powers its host. */
  isProven: z.boolean(),
  timerSurvivedOff: z.boolean().optional(),
  /** The power cycles after which the host came back. */
  cycles: z.array(
    z.strictObject({ by: z.enum(['test', 'recovery']), bootMs: z.number().optional(), downMs: z.number().optional() }),
  ),
})
export type MeasuredOutlet = z.infer<typeof measuredOutletSchema>

/** The settings that decide which requests a driver sends. */
const settingsSchema = z.strictObject({
  entity: z.string().optional(),
  powerSensor: z.string().optional(),
  pinDevice: z.boolean().optional(),
  system: z.string().optional(),
  checkLogin: z.boolean().optional(),
  cipher: z.int().optional(),
  outletNames: z.array(z.string()).optional(),
  hasIdentifyCommand: z.boolean().optional(),
})
export type RecordedSettings = z.infer<typeof settingsSchema>

/** The file that `support FILE --device NAME` writes. */
export const deviceRecordingSchema = z.strictObject({
  format: z.literal(RECORDING_FORMAT),
  version: z.string(),
  source: z.enum(['hardware', 'emulator']),
  /** The driver of a power device, or `ups`. */
  driver: z.string(),
  model: z.string().optional(),
  firmware: z.string().optional(),
  transport: z.string().optional(),
  settings: settingsSchema,
  /** The outlets that power hosts. They are read one by one if the device does not list them. */
  hostOutlets: z.array(z.string()),
  result: resultSchema,
  /** The error message, if the driver failed. */
  failure: z.string().optional(),
  measured: z.array(measuredOutletSchema),
  answers: z.array(answerSchema),
})
export type DeviceRecording = z.infer<typeof deviceRecordingSchema>
