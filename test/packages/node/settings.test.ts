import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE_FILES_DIR, readNodeFile } from '../../../src/clients/ssh/node-files.ts'
import { folderWith } from '../../images/strict-registry.ts'

/** Returns the value of `key` as the node reads it from this file, or its refusal. */
function read(text: string | Buffer, key: string): string {
  const script = `set -u; export LC_ALL=C; NAME=node LIB=$1; . "$LIB/settings.sh"; SETTINGS=settings
    check_settings 2>&1 || exit; read_settings; printf %s "$${key}"`
  const cwd = folderWith({ settings: text })
  const { status, stdout } = spawnSync('sh', ['-c', script, 'sh', join(NODE_FILES_DIR, 'lib')], {
    cwd,
    encoding: 'utf8',
  })
  return status === 0 ? stdout : `refused: ${stdout}`
}

const SHIPPED = readNodeFile('lib/defaults')

test.each([
  ['RESCUE_IGNORE=vmbr1\r\n', 'RESCUE_IGNORE', 'vmbr1'],
  ['# old Mac\rRESCUE_IGNORE=vmbr1\r', 'RESCUE_IGNORE', 'vmbr1'],
  ['\ufeffWITNESSES=yes', 'WITNESSES', 'yes'],
  ["RESCUE_IGNORE='vmbr1, vmbr2;vmbr3\n\tvmbr4'", 'RESCUE_IGNORE', 'vmbr1 vmbr2 vmbr3 vmbr4'],
  ['GATE_PORTS=nas:1,[fd00::9]:2 # it’s the NAS & more', 'GATE_PORTS', 'nas:1 [fd00::9]:2'],
  ["GATE_URLS='http://a/?x=1,2&y=$z,https://b, http://c'", 'GATE_URLS', 'http://a/?x=1,2&y=$z https://b http://c'],
  ["GATE_URLS='http://a/it'\\''s'", 'GATE_URLS', "http://a/it's"],
  ['export NAS=nas\nGATE_PORTS=a:1\nGATE_PORTS="$GATE_PORTS \\\r\n $NAS:2"', 'GATE_PORTS', 'a:1 nas:2'],
  ['if true; then\n  GATE_STORAGES=$(echo nas); WITNESSES=yes\nfi', 'GATE_STORAGES', 'nas'],
  ['WITNESSES=yes; GATE_TIMEOUT=9', 'GATE_TIMEOUT', '9'],
])('the settings %j give %s the value %s', (text, key, value) => {
  expect(read(text, key)).toBe(value)
})

test('a line below the shipped settings counts, also with Windows line ends, and one above them is not lost', () => {
  expect(read(`${SHIPPED}GATE_STORAGES=nas\n`.replaceAll('\n', '\r\n'), 'GATE_STORAGES')).toBe('nas')
  expect(read(`NETWORK_RESCUE=no\n${SHIPPED}`, 'NETWORK_RESCUE')).toContain('NETWORK_RESCUE is set twice')
})

test.each([
  ['\nGATE_URLS=http://nas/?a=1&b=hunter2', 'line 2: the value of GATE_URLS has an unquoted &'],
  ['GATE_STORAGES=nas;true', 'GATE_STORAGES has an unquoted ;'],
  ['GATE_STORAGES=(a b)', 'GATE_STORAGES has an unquoted ('],
  ['GATE_STORAGES=nas true', 'GATE_STORAGES has a space outside quotes'],
  ['GATE_URLS="http://nas/$hunter2"', 'GATE_URLS has a $'],
  ['GATE_STORAGES = nas', 'write GATE_STORAGES=VALUE'],
  ['GATE_STORAGES: nas', 'write GATE_STORAGES=VALUE'],
  ['set GATE_STORAGES=nas', 'nothing before the name'],
  ['GATE_STORAGES=“nas”', 'GATE_STORAGES has a typographic quote'],
  ["GATE_STORAGES='nas", 'a quote in or before GATE_STORAGES is not closed'],
  ["GATE_STORAGES='nas'#mine", 'GATE_STORAGES must be a list'],
  ['RESCUE_IGNORE=[vmbr1]', 'RESCUE_IGNORE must be a list'],
  ['GATE_STORAGES=a\nGATE_STORAGES=b', 'GATE_STORAGES is set twice'],
  ['export GATE_STORAGE=nas', 'there is no setting GATE_STORAGE'],
  ['  GATE_URLS2=http://nas', 'there is no setting GATE_URLS2'],
  ['WITNESSES=yes GATE_STORAGE=nas', 'there is no setting GATE_STORAGE'],
  [Buffer.from('\ufeffWITNESSES=yes', 'utf16le'), 'not UTF-16'],
])('the settings %j are refused: %s', (text, words) => {
  const said = read(text, 'WITNESSES')
  expect(said).toMatch(/^refused: settings(?!.*hunter2)/)
  expect(said).toContain(words)
})
