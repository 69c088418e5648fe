import { registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'
import { applyEdits } from '../../mutant.ts'

// A process that imports this file loads the source with the edits in `SOURCE_EDITS`. They exist only in its memory, so the
// product needs no switch for them.
const edited = applyEdits({ name: 'of this process', edits: JSON.parse(process.env.SOURCE_EDITS ?? '[]') })
registerHooks({
  load(url, context, nextLoad) {
    const source = url.startsWith('file:') ? edited.get(fileURLToPath(url)) : undefined
    return source === undefined ? nextLoad(url, context) : { format: 'module-typescript', source, shortCircuit: true }
  },
})
