import { listNodes } from '../hosts.ts'
import { chooseOwnGuest } from '../own-guest.ts'
import { askWhichAreOftenOff } from '../proxmox.ts'
import type { SetupSession } from '../session.ts'
import { runStep } from '../steps.ts'
import { type Action, askAsStep, chooseAction, describeNames, listReplacements, type MenuEntry } from './entry.ts'

export const EQUIPMENT_ENTRIES: readonly MenuEntry[] = [
  {
    title: 'Proxmox and its nodes',
    describe: (session) => (hasCluster(session) ? describeNames(listNodes(session)) : 'not connected'),
    ask: changeProxmox,
  },
  {
    title: 'A smart plug or BMC',
    describe: (session) => describeNames(session.configuration().powerDevices),
    ask: changePowerDevices,
  },
  {
    title: 'A UPS',
    describe: (session) => describeNames(listUpsUnits(session)),
    ask: (session) =>
      chooseAction(session, [
        { label: 'Add a UPS, or change the plan', ask: askAsStep('ups') },
        ...listReplacements('ups', listUpsUnits(session)),
      ]),
  },
  {
    title: 'SSH and updates',
    describe(session) {
      if (!hasCluster(session)) return undefined
      if (!hasSsh(session)) return 'not set up'
      return session.configuration().updates === undefined ? 'SSH, without rolling updates' : 'SSH and rolling updates'
    },
    ask: changeSsh,
  },
  {
    title: 'A Backup Server',
    describe: (session) => describeNames(session.configuration().pbs),
    ask: askAsStep('pbs'),
  },
  {
    title: 'Newer Docker images',
    describe(session) {
      const hosts = session.configuration().images?.dockerHosts ?? []
      return hosts.length === 0 ? 'no Docker host' : `on ${describeNames(hosts)}`
    },
    ask: askAsStep('docker'),
  },
]

const hasCluster = (session: SetupSession) => session.configuration().proxmox.length > 0
const hasSsh = (session: SetupSession) => session.configuration().proxmox.some(({ ssh }) => ssh !== undefined)
const listUpsUnits = (session: SetupSession) => session.configuration().ups?.units ?? []

async function changeProxmox(session: SetupSession) {
  if (!hasCluster(session)) return { step: 'proxmox' } as const
  return chooseAction(session, [
    { label: 'Look for new, moved or removed nodes', hint: 'also checks the privileges', ask: updateNodes },
    { label: 'Say which machines are often off on purpose', ask: askWhichAreOftenOff },
    { label: 'Replace the API token', ask: replaceToken },
  ])
}

async function updateNodes(session: SetupSession): Promise<void> {
  await runStep(session, 'proxmox', true)
  await chooseOwnGuest(session, true)
}

function replaceToken(session: SetupSession): Promise<void> {
  session.dialogue.addOptions({ replaceToken: true })
  return runStep(session, 'proxmox', true)
}

function changePowerDevices(session: SetupSession) {
  const { powerDevices, recovery } = session.configuration()
  const cyclesWedgedHosts = recovery.onWedged === 'cycle'
  const toggle: Action = {
    label: `${cyclesWedgedHosts ? 'No longer' : 'Also'} power-cycle a host that replies only to ping`,
    ask: askAsStep('power', { cycleWedgedHosts: !cyclesWedgedHosts }),
  }
  return chooseAction(session, [
    { label: 'Add a device, or assign outlets', ask: askAsStep('power') },
    ...listReplacements('power', powerDevices),
    ...(powerDevices.length === 0 ? [] : [toggle]),
  ])
}

function changeSsh(session: SetupSession) {
  const resetsCards = session.configuration().nodes?.networkCards.reset === true
  const toggle: Action = {
    label: `${resetsCards ? 'No longer let' : 'Let'} the nodes reset a network card that hangs`,
    ask: askAsStep('ssh', { resetHungCards: !resetsCards }),
  }
  return chooseAction(session, [
    { label: 'Turn on a feature that needs SSH', ask: askAsStep('ssh') },
    ...(hasSsh(session) ? [toggle] : []),
  ])
}
