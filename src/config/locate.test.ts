import { describe, expect, it } from 'vitest'
import { detectConfigurationSource, locateConfigFile } from './locate.ts'

const there =
  (...files: string[]) =>
  (file: string) =>
    files.includes(file)
const ETC = '/etc/proxmox-watchdog/config.yaml'

describe('locateConfigFile', () => {
  it('locateConfigFile tries --config, the variable, the current folder and /etc in that order', () => {
    const env = { PROXMOX_WATCHDOG_CONFIG: '/srv/w.yaml' }
    const all = there('./proxmox-watchdog.yaml', ETC)
    expect(locateConfigFile('mine.yaml', env, all)).toMatchObject({ kind: 'named', file: 'mine.yaml' })
    expect(locateConfigFile(undefined, env, all)).toMatchObject({ kind: 'named', file: '/srv/w.yaml' })
    expect(locateConfigFile(undefined, {}, all)).toEqual({ kind: 'usual', file: './proxmox-watchdog.yaml' })
    expect(locateConfigFile(undefined, {}, there(ETC))).toEqual({ kind: 'usual', file: ETC })
    expect(locateConfigFile(undefined, { PROXMOX_WATCHDOG_CONFIG: '' }, there())).toEqual({ kind: 'none' })
  })
})

describe('detectConfigurationSource', () => {
  it('detectConfigurationSource detects any configuration, valid or not', () => {
    expect(detectConfigurationSource({}, there())).toBe('none')
    expect(detectConfigurationSource({ PATH: '/bin', STATE_DIRECTORY: '/x', HOSTS: '' }, there())).toBe('none')
    expect(detectConfigurationSource({ METRICS_PORT: '9' }, there())).toBe('environment')
    expect(detectConfigurationSource({ PROXMOX_WATCHDOG_CONFIG: '/gone.yaml' }, there())).toBe('file')
    expect(detectConfigurationSource({ HOSTS: 'a=1.2.3.4' }, there(ETC))).toBe('file')
  })
})
