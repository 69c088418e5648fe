/**
 * The heap limit of a process that runs tests of limits. The heap also holds the test runner and the oversized input.
 */
export const TEST_HEAP_MIB = 256
/** The heap limit of the real program when such a test starts it. */
export const PROGRAM_HEAP_MIB = 64

const SEMI_SPACE_MIB = 8
/** V8 adds this much to a heap limit for young objects. */
export const YOUNG_MIB = 3 * SEMI_SPACE_MIB

export function capFlags(heapMib: number): string[] {
  return [`--max-old-space-size=${heapMib}`, `--max-semi-space-size=${SEMI_SPACE_MIB}`]
}

/** The flag that makes Node run `code` before the program. */
export function preload(code: string): string {
  return `--import=data:text/javascript,${encodeURIComponent(code)}`
}

/** The environment that starts the real program under its cap. */
export function capped(...flags: string[]): { readonly NODE_OPTIONS: string } {
  return { NODE_OPTIONS: [...capFlags(PROGRAM_HEAP_MIB), ...flags].join(' ') }
}
