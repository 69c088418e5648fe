import { globSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** The environment variable that holds the number of the part of `test:deep` that is running. Unset, all of them are. */
export const PART_VARIABLE = 'DEEP_PART'

type Group = {
  readonly title: string
  readonly patterns: readonly string[]
  /** The group's files run in this many parts, and divide their rows among them with `selectPart`. */
  readonly partCount?: number
}

/** A file belongs to the first group that matches it. Divide a group if it takes over 45 minutes on two cores. */
const GROUPS: readonly Group[] = [
  { title: 'pairs of events', patterns: ['test/sim/together/sites/pairs/table.test.ts'], partCount: 3 },
  { title: 'random nights', patterns: ['test/sim/together/sites/sites.test.ts'], partCount: 3 },
  { title: 'random presses', patterns: ['test/sim/together/sites/presses/**'] },
  { title: 'longer and kept stories', patterns: ['test/sim/together/{sites,self-tests,open-faults}/**'] },
  { title: 'the month and the ordinary nights', patterns: ['test/sim/together/{month,ordinary}/**'] },
  { title: 'guests, applications and alerts', patterns: ['test/sim/together/{guests,applications,alerts}/**'] },
  { title: 'the other whole sites', patterns: ['test/sim/together/**'] },
  { title: 'the smaller simulations', patterns: ['test/sim/**'] },
  { title: 'several instances', patterns: ['test/e2e/pair/**'] },
  { title: 'the other real processes', patterns: ['test/e2e/**'] },
  { title: 'machines in QEMU', patterns: ['test/peers/**', 'test/packages/node/**'] },
  { title: 'packages, setup and the rest', patterns: ['{src,test}/**'] },
]

/** The parts of `test:deep`. Their numbers count from 1. */
export const DEEP_PARTS = GROUPS.flatMap((group) => {
  const { partCount = 1 } = group
  return Array.from({ length: partCount }, (_, index) => ({ group, index, partCount }))
})

export const describeParts = () =>
  DEEP_PARTS.map(({ group, index, partCount }, position) => {
    const share = partCount > 1 ? `, ${index + 1} of ${partCount}` : ''
    return `${`${position + 1}`.padStart(3)}  ${group.title}${share}`
  }).join('\n')

/** Returns the part with this number, or undefined if there is none. */
export const findPart = (number: string | undefined) => DEEP_PARTS[Number(number) - 1]

/** Returns those of the deep suite's files that a part runs. Without a number, it returns them all. */
export function selectFilesOfPart(files: readonly string[], number: string | undefined): string[] {
  const part = findPart(number)
  if (part === undefined) return [...files]
  const listMatches = (groups: readonly Group[]) =>
    new Set(
      globSync(
        groups.flatMap(({ patterns }) => patterns),
        { cwd: root },
      ),
    )
  const [own, taken] = [listMatches([part.group]), listMatches(GROUPS.slice(0, GROUPS.indexOf(part.group)))]
  return files.filter((file) => own.has(file) && !taken.has(file))
}
