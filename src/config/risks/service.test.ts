import { expect, it } from 'vitest'
import { TEST_REGISTRIES } from '../../../test/support/config/registries.ts'
import { parseConfiguration } from '../load.ts'
import { SERVICE_CONFIG_FILE } from '../locate.ts'
import { ignoredEnvironmentLinesRisk, missingFileRisk, unreadableFileRisk } from './service.ts'

const environmentTrouble = () => ({ file: '/etc/e', message: 'all of it, since it is in UTF-16' })

it('lines that systemd ignores in the environment file are reported only for the configuration of the service', () => {
  const reported = (file: string) => {
    const loaded = parseConfiguration({ file, text: 'mode: dry-run\n', env: {} }, TEST_REGISTRIES)
    return loaded.ok
      ? ignoredEnvironmentLinesRisk(loaded.configuration, { findEnvironmentFileProblem: environmentTrouble })
      : []
  }
  expect(reported(SERVICE_CONFIG_FILE)).toMatchObject([{ sentence: expect.stringContaining('ignores all of it') }])
  expect(reported('/srv/c.yaml')).toEqual([])
})

const WITH_FILES = `
hosts: [{ name: pve1, address: 10.0.0.1 }]
proxmox:
  - endpoints: [{ url: "https://10.0.0.1:8006" }]
    token: { id: "w@pve!w", secret: { file: /etc/w/token } }
    ssh: { keyFile: /etc/w/key }
pair: { name: a, endpoints: ["https://10.0.0.9:2379"], tls: { caFile: /etc/w/ca.pem } }
images: { paths: [/srv/stacks] }
`

function configurationWithFiles() {
  const loaded = parseConfiguration({ file: SERVICE_CONFIG_FILE, text: WITH_FILES, env: {} }, TEST_REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.configuration
}

it('every named file that the service cannot read is reported, and an SSH key must belong to the service', () => {
  const found = unreadableFileRisk(configurationWithFiles(), {
    canServiceUserRead: (file) => file === SERVICE_CONFIG_FILE,
  })
  expect(found.map(({ remedy }) => remedy)).toEqual([
    'Run `sudo chgrp proxmox-watchdog /etc/w/token && sudo chmod g+r /etc/w/token`.',
    'Run `sudo chown proxmox-watchdog /etc/w/key && sudo chmod 600 /etc/w/key`.',
    'Run `sudo chgrp proxmox-watchdog /etc/w/ca.pem && sudo chmod g+r /etc/w/ca.pem`.',
    'Run `sudo chgrp proxmox-watchdog /srv/stacks && sudo chmod g+r /srv/stacks`.',
  ])
})

it('an SSH key that does not exist is reported', () => {
  expect(missingFileRisk(configurationWithFiles(), { isMissing: (file) => file === '/etc/w/key' })).toMatchObject([
    { code: 'file-missing', sentence: 'The configuration refers to /etc/w/key, which does not exist.' },
  ])
})
