/** The retention limits. The oldest data is dropped when a limit is exceeded. */
export const TAIL_LIMITS = {
  /** The maximum number of journal lines and characters per boot. */
  lines: 2_000,
  characters: 512 * 1024,
  /** The maximum number of boots and reboot records per node. */
  boots: 3,
  reboots: 50,
  /** The maximum number of netconsole lines per host. */
  kernelLines: 1_000,
  /** The maximum number of nodes and hosts to track. The oldest are evicted to make room for new ones. */
  nodes: 128,
  hosts: 256,
} as const

/**
 * The approximate size limit of one flush. It keeps transactions short, so that the engine's commits are not delayed.
 */
export const MAX_CHARACTERS_PER_FLUSH = 256 * 1024

/** Returns the newest lines that fit within the limits. */
export function trimToNewestLines(
  lines: readonly string[],
  max: { readonly lines: number; readonly characters: number },
) {
  let startIndex = Math.max(0, lines.length - max.lines)
  let characters = 0
  for (let index = lines.length - 1; index >= startIndex; index -= 1) {
    characters += lines[index]?.length ?? 0
    if (characters > max.characters) startIndex = index + 1
  }
  return startIndex === 0 ? lines : lines.slice(startIndex)
}
