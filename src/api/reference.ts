import type { AlertDefinition } from '../core/alert-catalog/built-in-types.ts'
import { BUILT_IN_ALERTS } from '../core/alerts/own/catalog.ts'
import { EVENT_CODES, GUARDS } from '../core/codes.ts'
import { formatDurationText } from '../core/format.ts'

/** Returns the full text of docs/codes.md. */
export function renderCodesReference(): string {
  const guards = Object.entries(GUARDS).map(([code, sentence]) => `| \`${code}\` | ${sentence} |`)
  const events = Object.entries(EVENT_CODES).map(
    ([code, [severity, sentence]]) => `| \`${code}\` | ${severity} | ${sentence} |`,
  )
  const alerts = Object.entries<AlertDefinition>(BUILT_IN_ALERTS).map(([name, alert]) => {
    const delay =
      alert.kind === 'notice'
        ? 'once, immediately'
        : alert.forMs === 0
          ? 'immediately'
          : `after ${formatDurationText(alert.forMs)}`
    return `| [${name}](runbook.md#${name.toLowerCase()}) | ${alert.severity} | ${describeStake(alert)} | ${delay} | ${alert.means} |`
  })
  return `# Codes

Generated from \`src/core/codes.ts\`, \`src/core/alerts/own/\`, \`src/core/alert-catalog/table.ts\` and \`src/core/checks/\` by \`npm run generate\`; do not edit. Codes are stable: they are metric labels and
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

The alerts that the watchdog raises itself ([alerting.md](alerting.md)). \`alerts.disable\` accepts these names.
With \`ring: when-needed\`, [what you could lose](alerting-details.md#how-loud-a-problem-is) decides whether a critical alert rings.

| alert | severity | you could lose | sent | meaning |
|---|---|---|---|---|
${alerts.join('\n')}
`
}

function describeStake(alert: AlertDefinition): string {
  if (alert.severity !== 'critical') return ''
  return alert.disruptiveIf === undefined ? alert.stake : `${alert.stake}; availability if ${alert.disruptiveIf}`
}
