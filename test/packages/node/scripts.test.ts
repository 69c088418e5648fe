import { execFileSync, spawnSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { NODE_FILES_DIR, readNodeFile } from '../../../src/clients/ssh/node-files.ts'
import { peer } from '../../peers/find-peer.ts'

test('shellcheck finds nothing in any script of the package for nodes', ({ skip }) => {
  const shellcheck = peer('shellcheck')
  if ('missing' in shellcheck) return skip(shellcheck.missing)
  const cwd = NODE_FILES_DIR
  for (const name of globSync('*.sh', { cwd: join(cwd, 'lib') })) {
    expect(readNodeFile('proxmox-watchdog-node')).toContain(`. "$LIB/${name}"`)
  }
  const scripts = ['proxmox-watchdog-node', ...globSync(['lib/*.bash', 'debian/p*'], { cwd })]
  const args = ['--external-sources', '--check-sourced', ...scripts]
  expect(spawnSync(shellcheck.path, args, { cwd, encoding: 'utf8' })).toMatchObject({ stdout: '', status: 0 })
})

test.each([
  'e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang:',
  'igc 0000:03:00.0 eno1: Detected Tx Unit Hang',
  'r8169 0000:02:00.0 eno1: NETDEV WATCHDOG: CPU: 1: transmit queue 0 timed out 5312 ms',
  'NETDEV WATCHDOG: eno1 (r8169): transmit queue 0 timed out',
])('the listener for cards stops waiting at “%s”', (line) => {
  const [, pattern = '^$'] = /wait_while true '(.+)'/.exec(readNodeFile('lib/listen.bash')) ?? []
  expect(spawnSync('grep', ['-qE', pattern], { input: line }).status).toBe(0)
})

describe('the kernel of the next boot', () => {
  const [NEW, MIDDLE, OLD] = ['6.14.8-2-pve', '6.8.12-10-pve', '6.8.12-9-pve'] as const
  const entry = (tab: string, title: string, id: string, kernel: string) =>
    `${tab}menuentry '${title}' --class os $menuentry_id_option '${id}' {\n${tab}\tlinux\t/boot/vmlinuz-${kernel} ro quiet\n${tab}}\n`
  const grub = (wanted: string, grubenv = '') => ({
    'boot/grub/grubenv': `# GRUB Environment Block\n${grubenv}\n####`,
    'boot/grub/grub.cfg': `#
if [ "\${next_entry}" ] ; then
   set default="\${next_entry}"
else
   set default="${wanted}"
fi
${entry('', 'Proxmox VE', 'gnulinux-simple', NEW)}submenu 'Advanced options' $menuentry_id_option 'gnulinux-advanced' {
${[NEW, MIDDLE, OLD].map((kernel) => entry('\t', `Linux ${kernel}`, `gnulinux-${kernel}`, kernel)).join('')}}
`,
  })

  test.each<[string, Record<string, string>, string]>([
    ['the newest by version', {}, NEW],
    ['the pinned one', { 'etc/kernel/proxmox-boot-pin': OLD }, OLD],
    ['the one pinned for one boot', { 'etc/kernel/proxmox-boot-pin': OLD, 'etc/kernel/next-boot-pin': MIDDLE }, MIDDLE],
    ['not a pinned one that was removed', { 'etc/kernel/proxmox-boot-pin': '5.15.1-1-pve' }, NEW],
    ['GRUB’s default, given by number', grub('1>2'), OLD],
    ['GRUB’s default, given by id', grub(`gnulinux-advanced>gnulinux-${MIDDLE}`), MIDDLE],
    ['GRUB’s default, given by saved title', grub(`\${saved_entry}`, `saved_entry=Advanced options>Linux ${OLD}`), OLD],
    ['the one set by grub-reboot', grub('1>2', 'next_entry=1>1'), MIDDLE],
    ['GRUB’s first entry if its default is gone', grub('1>7'), NEW],
    [
      'not GRUB’s default if GRUB is not the boot loader',
      { ...grub('1>2'), 'etc/kernel/proxmox-boot-uuids': 'AB-CD\n' },
      NEW,
    ],
  ])('the kernel of the next boot is %s', (_, files, expected) => {
    const root = mkdtempSync(join(tmpdir(), 'watchdog-kernels-'))
    onTestFinished(() => rmSync(root, { recursive: true }))
    const kernels = Object.fromEntries([NEW, MIDDLE, OLD].map((kernel) => [`boot/vmlinuz-${kernel}`, '']))
    for (const [path, text] of Object.entries({ ...kernels, ...files })) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text)
    }
    const script = `${readNodeFile('lib/next-kernel.sh')}next_kernel "$1"`
    expect(execFileSync('sh', ['-euc', script, 'sh', root], { encoding: 'utf8' })).toBe(`${expected}\n`)
  })
})
