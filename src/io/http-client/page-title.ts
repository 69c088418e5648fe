import { legacyHookDecode } from '@exodus/bytes/encoding.js'
import sniffEncoding from 'html-encoding-sniffer'
import { Parser } from 'htmlparser2'

/** A picture in the page may have a title too. */
const TAGS_AFTER_HEAD = ['body', 'svg']
/** A page chooses the length of its title, and a name lies near the beginning. */
const MAX_TITLE_LENGTH = 500

/** Returns the title of an HTML page, which is empty if it has none. A page that declares no charset is read as UTF-8. */
export function findTitle(page: Uint8Array, contentType = ''): string {
  const [, transportLayerEncodingLabel] = /charset\s*=\s*"?([\w:.-]+)/i.exec(contentType) ?? []
  const encoding = sniffEncoding(page, { transportLayerEncodingLabel, defaultEncoding: 'UTF-8' })
  let title: string | undefined
  const parser = new Parser({
    onopentagname(name) {
      if (name === 'title') title = ''
      else if (TAGS_AFTER_HEAD.includes(name)) parser.pause()
    },
    ontext(text) {
      if (title !== undefined) title += text
    },
    onclosetag(name) {
      if (name === 'title') parser.pause()
    },
  })
  parser.end(legacyHookDecode(page, encoding))
  return title?.trim().slice(0, MAX_TITLE_LENGTH) ?? ''
}
