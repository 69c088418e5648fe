// This child process computes the plan of a rolling update.
import { forecastUpdate } from '../../core/updates/forecast/forecast.ts'
import { serveParentRequest } from '../../io/process/run-in-child.ts'

serveParentRequest(forecastUpdate)
