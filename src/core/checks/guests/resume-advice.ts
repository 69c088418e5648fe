import { action, type Words } from '../../words.ts'

/** Returns the middle of a sentence that advises to resume a VM. */
export const adviseResume = (vmid: number): Words =>
  action({ order: 'resume', text: `run \`qm resume ${vmid}\``, lead: 'press' })
