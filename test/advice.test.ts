import { globSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ADVISED_ORDER_KINDS, adviseOrder } from '../src/core/guards/advice.ts'
import { PAGE_STEPS } from '../src/core/problems/wording/commands.ts'
import { formatWords } from '../src/core/words.ts'
import { type Advised, describeRefusal, listCommands, listUnmarkedCommands, readCode } from './advice/commands.ts'
import { listStrings, type Samples } from './advice/strings.ts'
import { root, text } from './tidy/files.ts'

const SAMPLES: Readonly<Record<string, Samples>> = {
  'src/app/node-package/managed-node.ts': { command: ['install', 'configure', 'remove'] },
  'src/core/audit/access-findings.ts': { 'formatFeaturesFlag(features)': ['', ' --features views,ha-errors'] },
}

/** In these folders, a field named `command` holds advice. Elsewhere, it holds a program that the watchdog starts. */
const ADVISING_FOLDERS = /^src\/(?:core|config|http|cli\/setup)\//

const sources = globSync('src/**/*.{ts,tsx}', { cwd: root, exclude: ['**/*.test.ts', 'src/lab/**'] })
const strings = sources.flatMap((path) =>
  listStrings(text(path), path.endsWith('.tsx') ? 'tsx' : 'ts', SAMPLES[path]).map((string) => ({ ...string, path })),
)
const runbook = text('docs/runbook.md')
const CODE_BLOCK = /```\w*\n(.*?)```/gs

const listRefusals = (commands: readonly Advised[]) => commands.flatMap((command) => describeRefusal(command) ?? [])

function formatPlace({ path, offset }: (typeof strings)[number]): string {
  return `${path}:${text(path).slice(0, offset).split('\n').length}`
}

test('the command line accepts every command that the sources advise', () => {
  const commands = strings.flatMap((string) => {
    const isCommand = string.isCommand && ADVISING_FOLDERS.test(string.path)
    const found = isCommand ? readCode(string.text, true) : listCommands(string.text)
    return found.map((command) => ({ command, string }))
  })
  const refusals = commands.flatMap(({ command, string }) =>
    listRefusals([command]).map((refusal) => `${formatPlace(string)}: ${refusal}`),
  )
  expect(refusals).toEqual([])
  expect(commands.length).toBeGreaterThan(400)
})

test.each<[string, readonly Advised[]]>([
  [
    'the advice about a host names',
    [
      ...ADVISED_ORDER_KINDS.map((kind) => ({ kind, target: 'pve1' })),
      { kind: 'resume', target: '*' } as const,
    ].flatMap((order) => listCommands(formatWords(adviseOrder('To go on,', order)))),
  ],
  ['the page can replace', Object.keys(PAGE_STEPS).flatMap((command) => readCode(command, true))],
  [
    'the page sets off as code',
    globSync('src/web/**/*.{tsx,html}', { cwd: root })
      .flatMap((path) => text(path).match(/<code>[^<{]+<\/code>/g) ?? [])
      .flatMap(listCommands),
  ],
  [
    'the runbook advises',
    [
      ...listCommands(runbook.replaceAll(CODE_BLOCK, '')),
      ...[...runbook.matchAll(CODE_BLOCK)]
        .flatMap(([, block = '']) => block.split('\n'))
        .flatMap((line) => readCode(line.trim(), false)),
    ],
  ],
])('the command line accepts every command that %s', (_source, commands) => {
  expect(listRefusals(commands)).toEqual([])
  expect(commands).not.toEqual([])
})

test('a command that follows "run" has backticks', () => {
  const unmarked = strings.flatMap((string) =>
    listUnmarkedCommands(string.text).map((command) => `${formatPlace(string)}: ${command}`),
  )
  expect([...unmarked, ...listUnmarkedCommands(runbook.replaceAll(CODE_BLOCK, ''))]).toEqual([])
})

test.each([
  ['Run `proxmox-watchdog outlets verify pve2 --drain once`.', 'too many arguments'],
  ['Run `sudo proxmox-watchdog outlets verify`.', 'missing required argument'],
  ['Run `proxmox-watchdog alerts silence host=nas`.', 'required option'],
  ['Run `proxmox-watchdog outlets verfy pve2`.', 'unknown command'],
  ['Run `outlet verify pve2`.', 'unknown command'],
  ['See `setup proxmox --restart-all`.', 'unknown option'],
  ['Run: proxmox-watchdog setup everything', 'Allowed choices'],
  ['Run `proxmox-watchdog state export a.json && proxmox-watchdog plan a.json b.json`.', 'too many arguments'],
])('the advice "%s" is found to be wrong', (advice, reason) => {
  expect(listRefusals(listCommands(advice))).toEqual([expect.stringContaining(reason)])
})

test.each(['Run proxmox-watchdog audit.', 'Then run sudo qm resume 100.', "Run 'dpkg --configure -a' there."])(
  'the advice "%s" is found to lack backticks',
  (advice) => {
    expect(listUnmarkedCommands(advice)).toHaveLength(1)
  },
)

test('a template yields each text that its constants and conditions allow', () => {
  const source = `const flag = isFull ? ' --drain' : ''; const risk = { command: \`verify \${host}\${flag}\` }`
  const commands = listStrings(source, 'ts').filter(({ isCommand }) => isCommand)
  expect(commands.map((command) => command.text)).toEqual(['verify VALUE --drain', 'verify VALUE'])
})
