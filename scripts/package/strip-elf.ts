import { readFileSync } from 'node:fs'

const SECTION_HEADER_BYTES = 64
const SHF_ALLOC = 2n
const SHT_NOBITS = 8

type ElfSection = {
  readonly header: Buffer
  readonly offset: number
  readonly end: number
  readonly shouldKeep: boolean
}

/**
 * Removes symbols and debugging data from a 64-bit little-endian ELF program. Unlike strip(1), it works for any
 * architecture. The sections that are loaded at run time keep their file offsets, because they precede all removed
 * sections.
 */
export function stripElf(elf: Buffer): Buffer {
  if (elf.readUInt32BE(0) !== 0x7f454c46 || elf[4] !== 2 || elf[5] !== 1)
    throw new Error('This is not a 64-bit ELF program.')
  const sectionTableOffset = Number(elf.readBigUInt64LE(40))
  const nameTableIndex = elf.readUInt16LE(62)
  const sections = Array.from({ length: elf.readUInt16LE(60) }, (_, index): ElfSection => {
    const header = Buffer.from(
      elf.subarray(
        sectionTableOffset + index * SECTION_HEADER_BYTES,
        sectionTableOffset + (index + 1) * SECTION_HEADER_BYTES,
      ),
    )
    const offset = Number(header.readBigUInt64LE(24))
    const size = header.readUInt32LE(4) === SHT_NOBITS ? 0 : Number(header.readBigUInt64LE(32))
    const shouldKeep = index === 0 || index === nameTableIndex || (header.readBigUInt64LE(8) & SHF_ALLOC) !== 0n
    return { header, offset, end: offset + size, shouldKeep }
  })
  const nameTable = sections[nameTableIndex]
  if (nameTable === undefined) throw new Error('This ELF program has no section name table.')
  const loadedEnd = Math.max(
    ...sections.filter((section) => section.shouldKeep && section !== nameTable).map(({ end }) => end),
  )
  const keptSections = sections.filter(({ shouldKeep }) => shouldKeep)
  // Sections refer to each other by index, so the references must be updated.
  const renumber = (oldIndex: number) => Math.max(0, keptSections.indexOf(sections[oldIndex] as ElfSection))
  for (const { header } of keptSections) {
    header.writeUInt32LE(renumber(header.readUInt32LE(40)), 40)
    if (header.readUInt32LE(44) < sections.length && (header.readBigUInt64LE(8) & 0x40n) !== 0n) {
      header.writeUInt32LE(renumber(header.readUInt32LE(44)), 44)
    }
  }
  nameTable.header.writeBigUInt64LE(BigInt(loadedEnd), 24)
  const nameTableBytes = elf.subarray(nameTable.offset, nameTable.end)
  const padding = Buffer.alloc(-(loadedEnd + nameTableBytes.length) & 7)
  const stripped = Buffer.concat([
    elf.subarray(0, loadedEnd),
    nameTableBytes,
    padding,
    ...keptSections.map(({ header }) => header),
  ])
  stripped.writeBigUInt64LE(BigInt(loadedEnd + nameTableBytes.length + padding.length), 40)
  stripped.writeUInt16LE(keptSections.length, 60)
  stripped.writeUInt16LE(keptSections.indexOf(nameTable), 62)
  return stripped
}

// The Dockerfile runs this file as a filter from stdin to stdout.
if (import.meta.main) process.stdout.write(stripElf(readFileSync(0)))
