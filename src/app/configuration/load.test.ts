import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { formatProblems } from '../../config/problem.ts'
import { findConfigurationRisks } from '../../config/risks/risks.ts'
import { loadConfiguration } from './load.ts'
import { inspectMachine } from './machine-facts.ts'

const folder = mkdtempSync(join(tmpdir(), 'watchdog-config-'))
afterAll(() => rmSync(folder, { recursive: true }))

function sentence(options: Parameters<typeof loadConfiguration>[0]): string {
  const loaded = loadConfiguration(options)
  return loaded.ok ? 'accepted' : formatProblems(loaded.problems)
}

describe('loadConfiguration', () => {
  it('loadConfiguration explains why a file cannot be read', () => {
    const gone = join(folder, 'gone.yaml')
    expect(sentence({ file: gone, env: {} })).toBe(`${gone}: the configuration cannot be read: there is no such file`)
    expect(sentence({ file: folder, env: {} })).toBe(`${folder}: the configuration cannot be read: it is a folder`)
    expect(sentence({ env: { PROXMOX_WATCHDOG_CONFIG: gone, HOSTS: 'a=1.2.3.4' } })).toBe(
      `${gone}: the configuration specified by PROXMOX_WATCHDOG_CONFIG cannot be read: there is no such file`,
    )
  })

  const TEXT = '# für zuhause\nhosts: [{ name: pve1, address: 10.0.0.1 }]\n'
  it.each([
    ['UTF-8 with a mark', Buffer.from(`\uFEFF${TEXT}`)],
    ['UTF-16 of Windows', Buffer.from(`\uFEFF${TEXT.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['the other order of bytes', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
    ['a code page, in comments only', Buffer.from(TEXT, 'latin1')],
    ['a code page in a comment beside UTF-8', Buffer.concat([Buffer.from('# f\xfcr\n', 'latin1'), Buffer.from(TEXT)])],
    ['a code page in a comment after quotes', Buffer.from(`${TEXT}stateDirectory: "a # b" # für\n`, 'latin1')],
    ['UTF-8 with U+FFFD in a value', Buffer.from(`${TEXT}stateDirectory: K\uFFFDche\n`)],
    ['line ends of an old Mac', Buffer.from(TEXT.replaceAll('\n', '\r'))],
  ])('loadConfiguration decodes a file in the encoding in which it was saved: %s', (_, bytes) => {
    const file = join(folder, 'saved.yaml')
    writeFileSync(file, bytes)
    const loaded = loadConfiguration({ file, env: {} })
    expect(loaded.ok && loaded.configuration.hosts.map(({ name }) => name)).toEqual(['pve1'])
  })

  it('loadConfiguration rejects names in an unknown code page', () => {
    const file = join(folder, 'latin.yaml')
    writeFileSync(file, Buffer.from(`${TEXT}cluster: Küche # für\n`, 'latin1'))
    expect(sentence({ file, env: {} })).toContain('it is not valid UTF-8: line 3, column 11 has a character')
  })

  it.each([
    ['a # inside quotes', Buffer.from(`${TEXT}cluster: "a # ü"\n`, 'latin1'), 'UTF-8: line 3, column 15 has'],
    ['a # in a block of text', Buffer.from(`${TEXT}cluster: |\n  # ü\n`, 'latin1'), 'UTF-8: line 4, column 5 has'],
    ['UTF-16LE without a mark', Buffer.from(TEXT, 'utf16le'), 'UTF-16 without a byte order mark'],
    ['UTF-16BE without a mark', Buffer.from(TEXT, 'utf16le').swap16(), 'UTF-16 without a byte order mark'],
  ])('loadConfiguration names the cause and the cure if it cannot decode a value: %s', (_, bytes, cause) => {
    const file = join(folder, 'undecodable.yaml')
    writeFileSync(file, bytes)
    expect(sentence({ file, env: {} })).toContain(cause)
    expect(sentence({ file, env: {} })).toContain('save the file again as UTF-8')
  })

  it('a secret in a legacy code page is reported once, as unusable and with its line', () => {
    const file = join(folder, 'token')
    writeFileSync(file, 's3crét', { encoding: 'latin1', mode: 0o600 })
    const loaded = loadConfiguration({ text: `${TEXT}hooks: { token: { file: ${file} } }\n`, env: {} })
    const risks = loaded.ok ? findConfigurationRisks(loaded.configuration, { revealSecrets: true }) : []
    expect(risks.filter(({ code }) => code === 'secret-missing' || code === 'secret-unusable')).toMatchObject([
      { code: 'secret-unusable', sentence: expect.stringContaining('not valid UTF-8: line 1') },
    ])
  })

  it('loadConfiguration stops reading a huge file once it exceeds the limit', () => {
    expect(sentence({ file: '/dev/zero', env: {} })).toBe(
      '/dev/zero: the configuration cannot be read: the file is too large: the limit is 16 MiB',
    )
  })

  it('loadConfiguration accepts a configuration from the environment alone', () => {
    expect(sentence({ env: { HOSTS: 'a=1.2.3.4' } })).toBe('accepted')
    expect(sentence({ env: {} })).toContain('no configuration found')
  })

  it('loadConfiguration warns about a world-writable file', () => {
    const file = join(folder, 'open.yaml')
    writeFileSync(file, 'mode: dry-run\n')
    chmodSync(file, 0o666)
    const loaded = loadConfiguration({ file, env: {} })
    expect(
      loaded.ok && findConfigurationRisks(loaded.configuration, inspectMachine()).map(({ code }) => code),
    ).toContain('file-writable')
  })
})

describe('plain words', () => {
  const readChannel = (keys: string) => {
    const text = `hosts: [{ name: pve1, address: 192.0.2.10 }]
channels: [{ name: family, type: telegram, token: { env: BOT }, ${keys} }]`
    const loaded = loadConfiguration({ file: 'config.yaml', text, env: {} })
    return loaded.ok ? loaded.configuration.alerting.channels[0] : 'refused'
  }

  it.each(['none', 'None', 'false', 'off', 'no'])('`buttons: %s` turns the buttons off', (word) => {
    expect(readChannel(`chats: 1, buttons: ${word}`)).toEqual({ ...readChannel('chats: 1'), type: 'telegram' })
  })

  it('`buttons: true` is refused, because it does not say which buttons are meant', () => {
    expect(readChannel('chats: 1, buttons: true')).toBe('refused')
  })

  it('Telegram’s users and chats can be separated by commas, but each must be valid', () => {
    expect(readChannel('chats: "-100123,@my_alerts", users: "111, 222"')).toMatchObject({
      settings: { chats: ['-100123', '@my_alerts'], users: ['111', '222'] },
    })
    expect(readChannel('chats: 1, users: "111, anna"')).toBe('refused')
  })

  it('`node: None` marks a host that is not a node', () => {
    const text = 'hosts: [{ name: nas, address: 192.0.2.20, node: None }]'
    expect(loadConfiguration({ file: 'config.yaml', text, env: {} })).toMatchObject({
      configuration: { hosts: [{ node: 'none' }] },
    })
  })
})
