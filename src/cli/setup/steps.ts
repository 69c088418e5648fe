import { setUpBackupServer } from './backup-server.ts'
import { StepSkippedError } from './dialogue.ts'
import { setUpDocker } from './docker.ts'
import { removeDevice, setUpHosts } from './hosts.ts'
import { removeChannel, setUpNotifications } from './notifications.ts'
import type { SetupStep } from './options.ts'
import { removePowerDevice, setUpPower } from './power.ts'
import { setUpProxmox } from './proxmox.ts'
import { removeNode, replaceNode } from './replace-node.ts'
import type { SetupSession } from './session.ts'
import { setUpSsh } from './ssh.ts'
import { setUpThresholds } from './thresholds.ts'
import { removeUps, setUpUps } from './ups.ts'
import { setUpWebUi } from './web-ui.ts'

export const STEP_DEFINITIONS: Readonly<
  Record<SetupStep, readonly [title: string, run: (session: SetupSession, isAlone: boolean) => Promise<void>]>
> = {
  proxmox: [
    'Proxmox',
    (session) =>
      session.options.replace === undefined ? setUpProxmox(session) : replaceNode(session, session.options.replace),
  ],
  hosts: ['Hosts', setUpHosts],
  notifications: ['Notifications', setUpNotifications],
  power: ['Power', setUpPower],
  ups: ['UPS', setUpUps],
  ssh: ['SSH access', setUpSsh],
  // In a run with several steps, options such as --password-file are for Proxmox VE and must not reach another server.
  pbs: [
    'Backup Server',
    (session, isAlone) => setUpBackupServer(session, isAlone ? session.dialogue : session.dialogue.withoutOptions()),
  ],
  page: ['Web page', setUpWebUi],
  thresholds: ['Thresholds', setUpThresholds],
  docker: ['Docker hosts', setUpDocker],
}

export const STEPS_ON_REQUEST: readonly SetupStep[] = ['hosts', 'thresholds', 'docker']

/** The action of `--remove` in each step that accepts it. All but `hosts` also accept `--replace`. */
export const REMOVERS: Readonly<Partial<Record<SetupStep | 'act', (session: SetupSession, name: string) => void>>> = {
  proxmox: removeNode,
  hosts: removeDevice,
  notifications: removeChannel,
  power: removePowerDevice,
  ups: removeUps,
}

export async function runStep(session: SetupSession, step: SetupStep, isAlone: boolean): Promise<void> {
  const [title, run] = STEP_DEFINITIONS[step]
  session.dialogue.print('heading', title)
  const undo = session.checkpoint()
  try {
    await run(session, isAlone)
  } catch (error) {
    if (!(error instanceof StepSkippedError)) throw error
    undo()
  }
}
