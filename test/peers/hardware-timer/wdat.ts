import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'

// The layout and the numbers are those of `acpi_table_wdat` and `acpi_wdat_entry` in Linux (include/acpi/actbl3.h).
const ACTIONS = { feed: 1, setCountdown: 6, start: 9, stop: 11, allowReset: 17 }
const [WRITE_VALUE, WRITE_COUNTDOWN, PRESERVE_REGISTER] = [2, 3, 0x80]
const TCO_PORT = 0x660

/** Encodes one instruction, for a 16-bit port or a 32-bit memory address. */
function encodeInstruction(action: number, operation: number, address: number, value: number, mask: number): Buffer {
  const entry = Buffer.alloc(24)
  entry.set([action, operation, 0, 0, ...(address > 0xffff ? [0, 32, 0, 3] : [1, 16, 0, 2])])
  entry.writeUInt32LE(address, 8)
  entry.writeUInt32LE(value, 16)
  entry.writeUInt32LE(mask, 20)
  return entry
}

/** Returns QEMU's arguments for a q35 machine whose firmware describes its TCO timer in a WDAT table. */
export function createWdatBoard({ canStop }: { readonly canStop: boolean }): readonly string[] {
  const update = WRITE_VALUE | PRESERVE_REGISTER
  const instructions = [
    encodeInstruction(ACTIONS.feed, WRITE_VALUE, TCO_PORT, 1, 0x1ff),
    encodeInstruction(ACTIONS.setCountdown, WRITE_COUNTDOWN | PRESERVE_REGISTER, TCO_PORT + 0x12, 0, 0x3ff),
    encodeInstruction(ACTIONS.start, update, TCO_PORT + 8, 0, 0x800),
    encodeInstruction(ACTIONS.allowReset, update, 0xfed1f410, 0, 0x20),
    ...(canStop ? [encodeInstruction(ACTIONS.stop, update, TCO_PORT + 8, 0x800, 0x800)] : []),
  ]
  // The header has its length, no PCI address, a period of 600 ms, counts from 1023 down to 4, and the flags.
  const header = Buffer.alloc(32)
  const fields = [32, 0xffff00ff, 0xff, 600, 1023, 4, 0x81, instructions.length]
  for (const [index, field] of fields.entries()) header.writeUInt32LE(field, index * 4)
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-wdat-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'wdat')
  writeFileSync(file, Buffer.concat([header, ...instructions]))
  return ['-machine', 'q35', '-global', 'ICH9-LPC.noreboot=false', '-acpitable', `sig=WDAT,data=${file}`]
}
