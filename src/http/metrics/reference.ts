import { METRICS, type Metric } from './table.ts'

/** Returns the full text of docs/metrics.md. */
export function renderMetricsReference(): string {
  const rows = Object.entries<Metric>(METRICS).map(([name, { type, help, labels }]) => {
    const labelList = labels.map((label) => `\`${label}\``).join(', ')
    return `| \`${name}\` | ${type} | ${labelList} | ${help} |`
  })
  return `# Metrics

Generated from \`src/http/metrics/table.ts\` and \`src/core/checks/\` by \`npm run generate\`; do not edit.

\`GET /metrics\` on \`METRICS_PORT\` (8000) serves these metrics in the Prometheus text format.
Counters start at 0 when the process starts;
everything else is read from the state at each scrape. [prometheus-setup.md](prometheus-setup.md) explains how to scrape,
record and retain them, and what \`GET /pve\` serves. Alert rules for them are in
[deploy/prometheus/rules.yml](../deploy/prometheus/rules.yml); [codes.md](codes.md) lists the values of \`guard\` and
\`code\`.

\`\`\`yaml
scrape_configs:
  - job_name: proxmox-watchdog
    static_configs:
      - targets: ['127.0.0.1:8000']
\`\`\`

| metric | type | labels | meaning |
|---|---|---|---|
${rows.join('\n')}

On \`proxmox_watchdog_probe_*\` the \`channel\` label is the probe name, such as \`https:8006\`. Everywhere else it
is a notification channel.

UPS readings are also served under nut_exporter’s names and labels, so that its dashboards and rules work:
\`network_ups_tools_<variable>\` with the \`ups\` label for each numeric NUT variable (such as
\`network_ups_tools_battery_charge\`), \`network_ups_tools_ups_status\` with \`ups\` and \`flag\`, and
\`network_ups_tools_device_info\`, without the serial number or MAC address. A UPS that is not responding is omitted.
`
}
