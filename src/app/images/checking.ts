import { checkImages } from '../../images/check.ts'
import { serveParentRequest } from '../../process/ask-apart.ts'

// The image check runs in this child process, so that large untrusted files cannot delay the probe rounds.
serveParentRequest(checkImages)
