import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = {
  readonly relayA?: string
  readonly relayB?: string
  readonly deadMan: string
  readonly probe?: boolean
  readonly json?: boolean
}

export function alertmanagerCommand(cli: Cli): Command {
  const alertmanager = new Command('alertmanager').description(
    'check an Alertmanager that sends alerts to the watchdog',
  )
  alertmanager
    .command('check')
    .description(
      'check an alertmanager.yml for problems and print a receiver definition to paste into it; exits with 0 if no alerts would be lost',
    )
    .argument('<file>', 'the path to alertmanager.yml, or - for standard input')
    .option('--relay-a <url>', 'the URL that Alertmanager uses to reach this watchdog')
    .option('--relay-b <url>', 'the URL of the second watchdog')
    .option('--dead-man <alertname>', 'the name of the always-firing heartbeat alert', 'Watchdog')
    .option('--probe', 'send one HEAD request to each webhook and report redirects')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog alertmanager check /etc/prometheus/alertmanager.yml --probe\n  proxmox-watchdog alertmanager check alertmanager.yml --relay-a http://10.0.0.7:8000 --relay-b http://192.0.2.9:8000',
    )
    .action(async (file: string, options: Options) => cli.setExitStatus(await runAlertmanagerCheck(cli, file, options)))
  return alertmanager
}

async function runAlertmanagerCheck(cli: Cli, file: string, options: Options): Promise<ExitStatus> {
  const relays = [options.relayA, options.relayB].filter((relay) => relay !== undefined)
  const invalidRelay = relays.find((relay) => !/^https?:\/\//i.test(relay) || !URL.canParse(relay))
  if (invalidRelay !== undefined) {
    return fail(cli, {
      exit: 'usage',
      sentence: 'The URLs for --relay-a and --relay-b must begin with http:// or https://.',
    })
  }
  const result = await readAlertmanagerFile(file)
  if (!result.ok) return fail(cli, { exit: 'configuration', sentence: result.sentence })
  const { source } = result
  const { checkAlertmanager, locateFindings } = await import('../../clients/alertmanager/check.ts')
  const { formatRelayReceiverYaml } = await import('../../clients/alertmanager/receiver-snippet.ts')
  const report = checkAlertmanager(source, { deadMan: options.deadMan, relays })
  const probeFindings = options.probe === true ? await runWebhookProbes(report.model.webhooks) : []
  const findings = locateFindings([...report.findings, ...probeFindings], source)
  // Show the sample receiver if there is something to fix, or if `--relay-a`, `--relay-b` or `--json` is given.
  const showReceiver = relays.length > 0 || findings.length > 0 || options.json === true
  const receiver = showReceiver
    ? formatRelayReceiverYaml({ a: options.relayA, b: options.relayB }, options.deadMan)
    : undefined
  const { renderAlertmanagerReport, alertmanagerReportToJson } = await import('../render/alertmanager.ts')
  const checkResult = { file: source.file, findings, deadMan: report.deadMan, critical: report.critical, receiver }
  if (options.json === true) cli.terminal.out(JSON.stringify(alertmanagerReportToJson(checkResult), null, 2))
  else {
    const { createCanvas } = await import('../text/canvas.ts')
    cli.terminal.raw(`${renderAlertmanagerReport(checkResult, options.deadMan, createCanvas(cli.terminal))}\n`)
  }
  return findings.some(({ severity }) => severity === 'error') ? 'no' : 'ok'
}

async function runWebhookProbes(
  webhooks: Parameters<typeof import('../../clients/alertmanager/probe.ts').probeWebhooks>[0],
) {
  const { probeWebhooks } = await import('../../clients/alertmanager/probe.ts')
  const { interruptSignal } = await import('../interruption.ts')
  return probeWebhooks(webhooks, interruptSignal())
}

async function readAlertmanagerFile(file: string) {
  const { describeInputError, readInput } = await import('../read-input.ts')
  const { parseAlertmanagerYaml } = await import('../read-alertmanager.ts')
  const { decodeTextStrictly } = await import('../../config/text-encoding.ts')
  const name = file === '-' ? 'standard input' : file
  try {
    // Alertmanager's parser accepts the same encodings, and rejects invalid bytes even in a comment (yaml.v2, readerc.go).
    const decoded = decodeTextStrictly(await readInput(file))
    if (decoded.ok) return parseAlertmanagerYaml(decoded.text, name)
    const sentence = `Could not decode ${name}, and Alertmanager will reject it too: ${decoded.sentence}.`
    return { ok: false, sentence } as const
  } catch (error) {
    return { ok: false, sentence: `Could not read ${name} (${describeInputError(error)}).` } as const
  }
}
