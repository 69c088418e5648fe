import { EVENT_CODES, GUARDS } from '../core/codes.ts'

/** Returns the full text of docs/codes.md. */
export function renderCodesReference(): string {
  const guards = Object.entries(GUARDS).map(([code, sentence]) => `| \`${code}\` | ${sentence} |`)
  const events = Object.entries(EVENT_CODES).map(
    ([code, [severity, sentence]]) => `| \`${code}\` | ${severity} | ${sentence} |`,
  )
  return `# Codes

Generated from \`src/core/codes.ts\` by \`npm run generate\`; do not edit. Codes are stable: they are metric labels and
programs may rely on them.

## Guards

A guard is a safety check that can block a power cut. Guards never prevent turning power on. [holds.md](holds.md) shows which guards also block other actions.

| code | meaning |
|---|---|
${guards.join('\n')}

## Events

Everything that the watchdog reports, in \`proxmox-watchdog events\`, its log and \`/api/v1/events\`.

| code | severity | meaning |
|---|---|---|
${events.join('\n')}

## Alerts

The [runbook](runbook.md) describes each alert.
`
}
