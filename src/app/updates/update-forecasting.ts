// The program that forecast-apart.ts starts.
import { forecastUpdate } from '../../core/updates/forecast/forecast.ts'
import { answerApart } from '../../process/ask-apart.ts'

answerApart(forecastUpdate)
