import { checkImages } from '../../images/check.ts'
import { answerApart } from '../../process/ask-apart.ts'

// The process that run-check.ts starts: it reads other people's files, of any size, away from the rounds.
answerApart(checkImages)
