import { checkImages } from '../../clients/images/check.ts'
import { serveParentRequest } from '../../io/process/run-in-child.ts'

// The image check runs in this child process, so that large untrusted files cannot delay the probe rounds.
serveParentRequest(checkImages)
