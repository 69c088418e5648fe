import { failure } from '../../../../src/core/result.ts'
import { Writer } from '../../../../src/store/writer.ts'
import { CHECKED, open } from '../applications/night.ts'
import { Phone } from './phone.ts'

const NTFY = { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' } }

export const CANCEL = 'Cancel the restart'

/** Opens a site whose only channel has buttons, and in which an application has just died. */
export async function openWithDeadApplication({ restart = true, survivesRestart = false, ...phoneFields } = {}) {
  let phone: Phone
  const prepare = (site) => {
    phone = Object.assign(new Phone(site, 'ntfy'), phoneFields)
  }
  const sections = { channels: [{ ...NTFY, buttons: 'repair' }] }
  const night = await open({ guests: [{ ...CHECKED, restart }] }, { prepare, sections })
  const { site, wait, act } = night
  const checkWritable = site.sockets.replace(Writer.prototype, 'checkWritable', function (this: Writer, context) {
    return site.watchdog.isDiskFull ? failure('full', 'The disk is full.') : checkWritable.call(this, context)
  })
  await wait(5)
  act('application-die', { survivesRestart })
  return { ...night, phone, awaitButtons: () => wait(10, () => phone.buttons.length > 0) }
}
