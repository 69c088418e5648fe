import { expect, it } from 'vitest'
import { loadConfiguration } from '../load.ts'
import { SERVICE_CONFIG_FILE } from '../locate.ts'
import { TEST_REGISTRIES } from '../testing/registries.ts'
import { ignoredEnvironmentRisk } from './service.ts'

const environmentTrouble = () => ({ file: '/etc/e', words: 'all of it, since it is in UTF-16' })

it('lines that systemd ignores in the environment file are reported only for the configuration of the service', () => {
  const reported = (file: string) => {
    const loaded = loadConfiguration({ file, text: 'mode: dry-run\n', env: {} }, TEST_REGISTRIES)
    return loaded.ok ? ignoredEnvironmentRisk(loaded.configuration, { environmentTrouble }) : []
  }
  expect(reported(SERVICE_CONFIG_FILE)).toMatchObject([{ sentence: expect.stringContaining('ignores all of it') }])
  expect(reported('/srv/c.yaml')).toEqual([])
})
