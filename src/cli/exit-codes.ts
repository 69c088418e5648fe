/**
 * The exit codes of all commands. Codes 64 and above follow sysexits.h where possible. docs/exit-codes.md is generated
 * from this table.
 */
export const EXIT_CODES = {
  ok: [0, 'The command succeeded, or the check passed.'],
  no: [1, 'The watchdog refused the request, or the check failed. The message explains why.'],
  critical: [2, '`audit` found a critical problem. It exits with 1 if it found only warnings.'],
  abandoned: [3, 'A power operation was cancelled before any outlet was turned on or off.'],
  cutShort: [4, 'A power operation was stopped early, and its outlets were turned back on.'],
  failed: [5, 'A power operation failed.'],
  unproven: [6, '`outlets verify` could not confirm which outlet powers the host.'],
  usage: [64, 'The command line is invalid, or confirmation is required but there is no terminal.'],
  unavailable: [
    69,
    'The watchdog or the device is not responding, or the watchdog cannot handle the request at the moment.',
  ],
  software: [70, 'Internal error.'],
  cannotCreate: [73, 'A file already exists or cannot be written.'],
  state: [74, 'The saved state is unavailable: another watchdog has locked it, or the disk is not writable.'],
  unknownOutcome: [75, 'The request was accepted, but its result is unknown. Check `status`.'],
  protocol: [76, 'The process listening on the socket is not the watchdog, or is a different version.'],
  noPermission: [77, 'Permission denied.'],
  configuration: [78, 'The configuration is missing or invalid, or its state directory is unusable.'],
  interrupted: [130, 'The command was interrupted. The watchdog will continue the operation.'],
  brokenPipe: [141, 'The program reading the output closed the pipe.'],
} as const satisfies Record<string, readonly [number, string]>

export type ExitStatus = keyof typeof EXIT_CODES

export function exitCode(exit: ExitStatus): number {
  return EXIT_CODES[exit][0]
}

/** Renders docs/exit-codes.md. */
export function renderExitCodesReference(): string {
  const rows = Object.values(EXIT_CODES).map(([code, description]) => `| ${code} | ${description} |`)
  return `# Exit codes

Generated from \`src/cli/exit-codes.ts\` by \`npm run generate\`; do not edit. Error messages go to standard error.

| code | meaning |
|---|---|
${rows.join('\n')}
`
}
