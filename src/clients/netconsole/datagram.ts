/** A parsed netconsole datagram (Documentation/networking/netconsole.rst in the kernel). */
export type Datagram =
  | { readonly kind: 'plain'; readonly lines: readonly string[] }
  | {
      readonly kind: 'extended'
      readonly header: NetconsoleHeader
      /**
       * The message text, followed by a newline and the kernel's key-value metadata. A fragment contains only part of
       * the body.
       */
      readonly body: Buffer
      /**
       * The byte offset of this fragment and the total size of the body, if the message was too long for one datagram.
       */
      readonly fragment?: { readonly offset: number; readonly total: number }
    }

export type NetconsoleHeader = {
  /** The syslog priority: the level plus 8 times the facility. The kernel's facility is 0. */
  readonly priority: number
  readonly sequence: string
  readonly uptimeMicroseconds: number
}

/** Matches a header such as `2,471,28773688,-;` or `6.14.8-2-pve,2,471,28773688,-,ncfrag=0/1135;`. */
const HEADER_PATTERN = /^(?:[^,;\s]{1,64},)?(\d{1,5}),(\d{1,20}),(\d{1,17}),([^;\n]{0,400});/
const FRAGMENT_PATTERN = /(?:^|,)ncfrag=(\d{1,6})\/(\d{1,6})(?:,|$)/
const MAX_HEADER_BYTES = 512
const MIN_USERSPACE_PRIORITY = 8

export function parseNetconsoleDatagram(bytes: Buffer): Datagram {
  const header = HEADER_PATTERN.exec(bytes.toString('latin1', 0, MAX_HEADER_BYTES))
  if (header === null) return { kind: 'plain', lines: splitKernelLines(bytes.toString('utf8')) }
  const [headerText, priority, sequence = '', timeUs, flags = ''] = header
  const fragment = FRAGMENT_PATTERN.exec(flags)
  const datagram = {
    kind: 'extended' as const,
    header: { priority: Number(priority), sequence, uptimeMicroseconds: Number(timeUs) },
    body: bytes.subarray(headerText.length),
  }
  if (fragment === null) return datagram
  return { ...datagram, fragment: { offset: Number(fragment[1]), total: Number(fragment[2]) } }
}

/** Formats the message without its key-value metadata, as the kernel prints it on a console. */
export function formatKernelMessage({ priority, uptimeMicroseconds }: NetconsoleHeader, body: Buffer): string {
  const end = body.indexOf('\n')
  const message = body.subarray(0, end < 0 ? body.length : end).toString('utf8')
  // Messages that a program wrote to /dev/kmsg are marked, so that they are not mistaken for kernel messages.
  const sourcePrefix = priority < MIN_USERSPACE_PRIORITY ? '' : '(a program) '
  return sanitizeKernelLine(`[${(uptimeMicroseconds / 1_000_000).toFixed(6).padStart(12)}] ${sourcePrefix}${message}`)
}

function splitKernelLines(text: string): readonly string[] {
  return text
    .split('\n')
    .map(sanitizeKernelLine)
    .filter((line) => line.trim() !== '')
}

const MAX_LINE_LENGTH = 1_024

/** Removes control characters and line breaks so that the text is safe for a terminal, and limits its length. */
export function sanitizeKernelLine(text: string): string {
  const clean = text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ').trimEnd()
  return clean.length <= MAX_LINE_LENGTH ? clean : `${clean.slice(0, MAX_LINE_LENGTH - 1)}…`
}
