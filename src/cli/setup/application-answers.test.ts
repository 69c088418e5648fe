import { expect, test } from 'vitest'
import { askWhichRestart } from './application-answers.ts'

const toView = (title: string, restart: object) => ({
  ...{ cluster: 'main', guest: title, title, restart: { canBeAllowed: true, ...restart } },
  applications: [{ id: '53/udp', protocol: 'dns' }],
})

test('before it asks which guests may be restarted, setup names each DNS that this would mark as essential', async () => {
  const lines: string[] = []
  const dialogue = {
    print: (_: string, line: string) => lines.push(line),
    async multiselect(question: string) {
      lines.push(question)
      return []
    },
  }
  const guests = [toView('pihole (105)', { marksDnsEssential: true }), toView('dc (106)', {})]
  await askWhichRestart({ dialogue, configuration: () => ({ proxmox: [{}] }) }, guests)
  expect(lines.filter((line) => /marks its DNS|may be restarted/.test(line))).toEqual([
    expect.stringContaining('pihole (105) marks its DNS as essential'),
    expect.stringContaining('Which guests may be restarted'),
  ])
})
