import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs'

const CHUNK_BYTES = 64 * 1024
const POLL_INTERVAL_MS = 20

/**
 * Reads a whole file without blocking indefinitely, even if it is a device or a pipe. It throws:
 * - EFBIG if the file is larger than `maxBytes`. The error's `bytes` field holds the size, if known.
 * - ETIMEDOUT if the read is still waiting for data after `waitMs`.
 * - Any system error, unchanged.
 */
export function readFileBounded(file: string, maxBytes: number, waitMs = 0): Buffer {
  // Without O_NONBLOCK, opening a pipe that has no writer would block forever.
  const descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK)
  try {
    const stat = fstatSync(descriptor)
    if (stat.isFile() && stat.size > maxBytes) throw systemError('EFBIG', stat.size)
    const chunks: Buffer[] = []
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, maxBytes + 1))
    const deadlineMs = performance.now() + waitMs
    let bytes = 0
    for (;;) {
      const count = tryReadChunk(descriptor, chunk)
      if (count === 0 && (bytes > 0 || !stat.isFIFO())) return Buffer.concat(chunks)
      if (count > 0) {
        chunks.push(Buffer.from(chunk.subarray(0, count)))
        bytes += count
        if (bytes > maxBytes) throw systemError('EFBIG')
      } else if (performance.now() >= deadlineMs) throw systemError('ETIMEDOUT')
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_INTERVAL_MS)
    }
  } finally {
    closeSync(descriptor)
  }
}

/** Returns the number of bytes read, 0 at the end of the file, or -1 if no data is available yet. */
function tryReadChunk(descriptor: number, chunk: Buffer): number {
  try {
    return readSync(descriptor, chunk, 0, chunk.length, null)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return -1
    throw error
  }
}

function systemError(code: 'EFBIG' | 'ETIMEDOUT', bytes?: number): NodeJS.ErrnoException & { readonly bytes?: number } {
  return Object.assign(new Error(code), { code, bytes })
}
