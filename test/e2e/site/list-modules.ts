// For `--import`: appends each module that a process imports to the file that MODULE_LIST names.
// Importing the one whose path ends in MISSING_MODULE fails, as in a damaged installation.
import { appendFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

const file = process.env.MODULE_LIST
// Child processes, such as the one that reads the configuration, are not listed.
delete process.env.MODULE_LIST

if (file !== undefined) {
  registerHooks({
    load(url, context, next) {
      if (process.env.MISSING_MODULE && url.endsWith(process.env.MISSING_MODULE)) throw new Error('the file is missing')
      appendFileSync(file, `${url}\n`)
      return next(url, context)
    },
  })
}
