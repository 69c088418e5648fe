import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { healthySiteState } from '../../test/faces/situation.ts'
import { createComponents } from '../app/assemble.ts'
import { loadConfiguration } from '../app/configuration/load.ts'
import { inspectMachine } from '../app/configuration/machine-facts.ts'
import { auditOffline } from '../app/proxmox/audit-offline.ts'
import { SystemClock } from '../app/system-clock.ts'
import { listAlertingTargets } from '../config/risks/alerting.ts'
import { findConfigurationRisks } from '../config/risks/risks.ts'
import { wrap } from '../core/layout.ts'
import { describeRemedy } from '../core/risk-catalog/risk.ts'
import { listRisks } from '../core/risks/list.ts'
import { toRiskViews } from '../http/views/risks.ts'
import { buildServiceInstallCommands } from './setup/service-commands.ts'

test.each([
  ['with', 'sudo '],
  ['without', ''],
])('on a machine %s sudo, the status, the audit and `config check` advise commands that run there', async (_, sudo) => {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-path-'))
  if (sudo) writeFileSync(join(folder, 'sudo'), '')
  vi.stubEnv('PATH', folder)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })
  const { configuration } = loadConfiguration({ text: 'mode: act\nhosts: [{ name: a, address: 127.0.0.2 }]', env: {} })
  const command = `${sudo}proxmox-watchdog setup notifications`
  const machine = inspectMachine()

  for (const risks of [findConfigurationRisks(configuration, machine), await auditOffline(configuration)])
    expect(risks.map(describeRemedy)).toContain(`Run \`${command}\`.`)
  const { policy } = await createComponents(configuration, new SystemClock())
  const facts = { ...listAlertingTargets(configuration), hasProxmox: false, needsRestart: ['http'] }
  expect(toRiskViews(listRisks({ ...healthySiteState(), policy }, facts)).map((risk) => risk.command)).toEqual(
    expect.arrayContaining([command, `${sudo}systemctl restart proxmox-watchdog`]),
  )
  expect(buildServiceInstallCommands('/srv/a', machine.lacksSudo)[0]).toBe(`${sudo}ln -sT /srv/a /opt/proxmox-watchdog`)
})

test('a command is not wrapped if it fits on a line', () => {
  const advice = 'To enable them, run `proxmox-watchdog setup act`.'
  expect(wrap(advice, 40, '  ')).toBe('To enable them, run\n  `proxmox-watchdog setup act`.')
  expect(wrap(advice, 30, '  ')).toBe('To enable them, run\n  `proxmox-watchdog setup\n  act`.')
})
