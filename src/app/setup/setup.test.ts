import { describe, expect, test } from 'vitest'
import { parseSecondFactors } from '../../clients/proxmox/admin-session.ts'
import { parseArpTable } from './arp-table.ts'
import { parseAddress } from './certificates.ts'
import { type ApiCaller, discoverCluster, findLocalGuest } from './cluster-discovery.ts'
import { ConfigurationDraft, diffLines } from './draft.ts'
import { parseToken } from './proxmox-access.ts'

describe('editing a configuration', () => {
  const original = `# Mine.
mode:   act    # since May
future: {a: [1,2]}

hosts:
  # The old one.
  - { name: pve1, address: "10.0.0.1", probes: [icmp] }   # loud
`

  test('an edit keeps comments, unknown keys and the spacing of other lines', () => {
    const draft = new ConfigurationDraft(original)
    draft.append(['hosts'], { name: 'pve2', address: '10.0.0.2', probes: ['https'] })
    expect(diffLines(original, draft.text())).toEqual([
      '    - { name: pve1, address: "10.0.0.1", probes: [icmp] }   # loud',
      '+   - { name: pve2, address: 10.0.0.2, probes: [https] }',
    ])
  })

  test('a diff shows the old line before the new one, and nothing for equal texts', () => {
    expect(diffLines('a\nb\nc\nb\n', 'a\nx\nc\nb\n')).toEqual(['  a', '- b', '+ x'])
    expect(diffLines('', '')).toEqual([])
  })

  test('a changed value keeps its comment, and brackets inside a text are left alone', () => {
    const draft = new ConfigurationDraft(original)
    draft.set(['mode'], 'dry-run')
    draft.set(['label'], '[ NAS ]')
    expect(draft.text()).toContain('mode: dry-run # since May')
    expect(new ConfigurationDraft(draft.text()).get(['label'])).toBe('[ NAS ]')
  })

  test('a list that has only comments gets its first entry', () => {
    const draft = new ConfigurationDraft('hosts:\n  # - name: NAME\nmode: act\n')
    draft.append(['hosts'], { name: 'pve1' })
    expect(draft.text()).toContain('# - name: NAME')
    expect(new ConfigurationDraft(draft.text()).entries(['hosts'])).toEqual([{ name: 'pve1' }])
  })

  test('an edit below an alias does not change the value that it refers to', () => {
    const draft = new ConfigurationDraft('a: &shared { list: [1] }\nb: *shared\n')
    draft.append(['b', 'list'], 2)
    const edited = new ConfigurationDraft(draft.text())
    expect([edited.get(['a']), edited.get(['b'])]).toEqual([{ list: [1] }, { list: [1, 2] }])
  })

  test('an edit of an anchored value does not reach the entries that merge it or refer to it', () => {
    const draft = new ConfigurationDraft(
      'hosts:\n  - &base { name: a, probes: &both [icmp] }\n  - { <<: *base, name: b }\nc: *both\n',
    )
    draft.set(['hosts', 0, 'runsHere'], true)
    draft.remove(['hosts', 0, 'probes'])
    expect(new ConfigurationDraft(draft.text()).get([])).toEqual({
      hosts: [
        { name: 'a', runsHere: true },
        { name: 'b', probes: ['icmp'] },
      ],
      c: ['icmp'],
    })
  })

  test('a list that comes from a merge key keeps its entries when one is added', () => {
    const draft = new ConfigurationDraft('a: &strip { outlets: [{ outlet: 4, protected: true }] }\nb: { <<: *strip }\n')
    draft.append(['b', 'outlets'], { outlet: 5 })
    expect(new ConfigurationDraft(draft.text()).get(['b', 'outlets'])).toEqual([
      { outlet: 4, protected: true },
      { outlet: 5 },
    ])
  })

  test('a section that has only comments keeps them when it gets a key', () => {
    const draft = new ConfigurationDraft('http: # the page\n  # port: 1\nmode: act\n')
    draft.set(['http', 'port'], 8001)
    expect(draft.text()).toMatch(/# the page.*# port: 1.*port: 8001/s)
  })

  test.each(['', '  ', '    '])('lists that are indented by "%s" stay so', (indent) => {
    const text = `hosts:\n${indent}- name: a\n${indent}  address: 10.0.0.1\n`
    const draft = new ConfigurationDraft(text)
    draft.append(['hosts'], { name: 'b' })
    expect(draft.text()).toBe(`${text}${indent}- { name: b }\n`)
  })

  const commented = `list:
  - url: a # first
    # second
    tls:
      # third
      fingerprint: old # fourth
    power: [1, 2] # fifth
  # sixth
  - url: b # seventh
`

  test('a replaced entry keeps each comment beside its key', () => {
    const draft = new ConfigurationDraft(commented)
    draft.set(['list', 0], { tls: { fingerprint: 'new' }, url: 'a', power: [1, 2, 3], node: undefined })
    expect(draft.text()).toBe(commented.replace('old', 'new').replace('2]', '2, 3]'))
  })

  test.each([{ url: 'c' }, { url: 'a', tls: { ca: 'file' }, power: [] }, 'text', [1]])(
    'an entry that is replaced by %j keeps the comments of keys that are gone',
    (value) => {
      const draft = new ConfigurationDraft(commented)
      draft.set(['list', 0], value)
      expect(new ConfigurationDraft(draft.text()).get(['list'])).toEqual([value, { url: 'b' }])
      for (const comment of commented.match(/# \w+/g)!) expect(draft.text()).toContain(comment)
      expect(draft.listLostComments()).toEqual([])
    },
  )

  test('an entry with a merge key is replaced as a whole', () => {
    const draft = new ConfigurationDraft('a: &base { x: 1 }\nb:\n  <<: *base # why\n  y: 2\n')
    draft.set(['b'], { y: 3 })
    expect(new ConfigurationDraft(draft.text()).get([])).toEqual({ a: { x: 1 }, b: { y: 3 } })
    expect(draft.text()).toContain('# why')
  })

  test('the comments of a removed entry are listed', () => {
    const draft = new ConfigurationDraft(commented)
    draft.remove(['list', 1])
    expect(draft.listLostComments()).toEqual(['# sixth', '# seventh'])
  })

  test('an undone edit leaves the text exactly as it was', () => {
    const draft = new ConfigurationDraft(original)
    const undo = draft.checkpoint()
    draft.removeListEntries(['hosts'], () => true)
    undo()
    expect(draft.text()).toBe(original)
  })
})

test.each([
  [' pve1 ', { host: 'pve1' }],
  ['10.0.0.1:443', { host: '10.0.0.1', port: 443 }],
  ['fd00::1', { host: 'fd00::1' }],
  ['https://[fd00::1]:8006/#v1:0', { host: 'fd00::1', port: 8006 }],
  ['10.0.0.300', undefined],
  ['pve1:99999', undefined],
  ['root:secret@pve1', undefined],
])('the typed address "%s" is read as %j', (typed, address) => {
  expect(parseAddress(typed)).toEqual(address)
})

test('only complete entries of the ARP table give a MAC address', () => {
  const table = `IP address       HW type     Flags       HW address            Mask     Device
10.0.0.1         0x1         0x2         bc:24:11:00:00:01     *        eth0
10.0.0.2         0x1         0x0         00:00:00:00:00:00     *        eth0
`
  expect([...parseArpTable(table)]).toEqual([['10.0.0.1', 'bc:24:11:00:00:01']])
})

test('a token is found in whatever pveum printed', () => {
  const secret = '01234567-89ab-cdef-0123-456789abcdef'
  expect(parseToken(` ${secret}\n`)).toEqual({ secret })
  for (const text of [`PVEAPIToken=a@pve!b=${secret}`, `│ full-tokenid │ a@pve!b │\n│ value │ ${secret} │`]) {
    expect(parseToken(text)).toEqual({ id: 'a@pve!b', secret })
  }
  expect(parseToken('hunter2')).toBeUndefined()
})

test('a security key and used-up recovery keys are not offered as second factors', () => {
  const ticket = (challenge: object) =>
    `PVE:!tfa!${JSON.stringify(challenge).replaceAll(':', '%3A')}:6543ABCD::signature`
  expect(parseSecondFactors(ticket({ totp: true, recovery: [3] }))).toEqual(['totp', 'recovery'])
  expect(parseSecondFactors(ticket({ webauthn: { publicKey: {} }, recovery: [] }))).toEqual([])
})

describe('reading a cluster', () => {
  const answering =
    (answers: Readonly<Record<string, unknown>>): ApiCaller =>
    async ({ path, params }) => ({ ok: true, data: answers[`${path} ${params?.vmid}`] ?? answers[path] })

  test('the address of a node that has never been online comes from corosync', async () => {
    const read = await discoverCluster(
      answering({
        '/version': { version: '8.4.1', release: '8.4' },
        '/cluster/status': [
          { type: 'cluster', name: 'home' },
          { type: 'node', name: 'pve2', online: 0 },
        ],
        '/cluster/config/nodes': [{ name: 'pve2', ring0_addr: '10.0.0.2' }],
      }),
    )
    expect(read).toMatchObject({ survey: { name: 'home', major: 8, nodes: [{ name: 'pve2', ip: '10.0.0.2' }] } })
  })

  test('the guest that runs the watchdog is recognized by its MAC address, not by its name', async () => {
    const guest = { type: 'lxc', status: 'running' }
    const call = answering({
      '/cluster/resources': [
        { ...guest, vmid: 100, name: 'watchdog', node: 'pve1' },
        { ...guest, vmid: 101, name: 'tools', node: 'pve2' },
      ],
      '/nodes/{node}/lxc/{vmid}/config 100': { net0: 'name=eth0,hwaddr=BC:24:11:00:00:01' },
      '/nodes/{node}/lxc/{vmid}/config 101': { net1: 'name=eth0,hwaddr=BC:24:11:00:00:02' },
    })
    expect(await findLocalGuest(call, 'watchdog', ['bc:24:11:00:00:02'])).toEqual({
      node: 'pve2',
      guest: 'tools (101)',
      vmid: 101,
    })
    expect(await findLocalGuest(call, 'watchdog', ['bc:24:11:00:00:03'])).toBeUndefined()
  })
})
