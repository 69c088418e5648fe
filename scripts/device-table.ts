import { globSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import { type DeviceRecording, deviceRecordingSchema } from '../src/app/support/device/recording.ts'
import { formatCount } from '../src/core/format.ts'
import { parseJson } from '../src/core/json.ts'

const FOLDER = 'test/fixtures/devices'
export const RECORDINGS_DIRECTORY = fileURLToPath(new URL(`../${FOLDER}`, import.meta.url))

type RecordingFile = { readonly file: string; readonly recording: DeviceRecording }

/** Reads every file in the folder of recordings, whatever its name. Throws if one is not a recording. */
export function loadRecordings(): RecordingFile[] {
  const files = globSync('**/*', { cwd: RECORDINGS_DIRECTORY, withFileTypes: true }).filter((entry) => entry.isFile())
  const paths = files.map(({ parentPath, name }) => `${parentPath}/${name}`).sort()
  return paths.map((path) => {
    const file = path.slice(RECORDINGS_DIRECTORY.length + 1)
    const parsed = deviceRecordingSchema.safeParse(parseJson(readFileSync(path, 'utf8')))
    if (parsed.success) return { file, recording: parsed.data }
    throw new Error(`${FOLDER}/${file} was not written by \`support --device\`:\n${z.prettifyError(parsed.error)}`)
  })
}

/** Generates docs/devices.md, which has a row for each recording. */
export function generateDeviceTable(): Readonly<Record<string, string>> {
  return { 'docs/devices.md': renderDeviceTable(loadRecordings()) }
}

const EVIDENCE = ['confirmed by an owner', 'recording', 'emulator'] as const

const countCycles = ({ measured }: DeviceRecording) => measured.flatMap(({ cycles }) => cycles).length

function classify(recording: DeviceRecording): (typeof EVIDENCE)[number] {
  if (recording.source === 'emulator') return 'emulator'
  return 'outlets' in recording.result && countCycles(recording) > 0 ? 'confirmed by an owner' : 'recording'
}

function describeResult(recording: DeviceRecording): string {
  const { result, measured } = recording
  if ('error' in result) return `fails with ${result.error}`
  if ('ups' in result) {
    const { chargePercent: charge, runtimeMs: runtime, loadPercent: load } = result.ups
    const values = Object.entries({ charge, runtime, load }).filter(([, value]) => value !== undefined)
    return ['status', ...values.map(([name]) => name)].join(', ')
  }
  const timers = measured.flatMap(({ timerSurvivedOff }) => timerSurvivedOff ?? [])
  return [
    formatCount(result.outlets.length, 'outlet'),
    result.outlets.some(({ watts }) => watts !== undefined) && 'meter',
    countCycles(recording) > 0 && formatCount(countCycles(recording), 'power cycle'),
    timers.length > 0 && (timers.includes(false) ? 'OFF cancels the timer' : 'the timer survives OFF'),
  ]
    .filter(Boolean)
    .join(', ')
}

const escapeCell = (text = '') =>
  text
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/[\\|[\]<>`*]/g, '\\$&')
    .trim()

export function renderDeviceTable(files: readonly RecordingFile[]): string {
  const rank = ({ recording }: RecordingFile) => EVIDENCE.indexOf(classify(recording))
  const rows = files
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ file, recording }) => {
      const { model = 'unknown', firmware, driver, transport } = recording
      const link = `[yes](../${FOLDER}/${encodeURI(file)})`
      return [
        ...EVIDENCE.map((column) => (column === classify(recording) ? link : '')),
        ...[model, firmware, driver, transport, describeResult(recording)].map(escapeCell),
      ]
    })
  const header = [...EVIDENCE, 'model', 'firmware', 'driver', 'protocol', 'result']
  const table = [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`)
  return `# Devices

Generated from \`${FOLDER}\` by \`npm run generate\`; do not edit.

Each row is a file with the answers of one device. To add your power device or UPS,
[record it](power-devices.md#reporting-a-device).

- **Confirmed by an owner:** the file comes from hardware, and the watchdog has power-cycled a host through that device and seen
  it come back.
- **Recording:** the file comes from hardware, but shows only what the device answers to read-only requests.
- **Emulator:** the file comes from one of this project's emulators. It says nothing about the real model or firmware.

${table.join('\n')}
`
}
