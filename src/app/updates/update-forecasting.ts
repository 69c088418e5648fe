// This child process computes the plan of a rolling update.
import { forecastUpdate } from '../../core/updates/forecast/forecast.ts'
import { serveParentRequest } from '../../process/ask-apart.ts'

serveParentRequest(forecastUpdate)
