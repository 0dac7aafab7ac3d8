/** Publishes requests and states on `node:diagnostics_channel`, for tracing and metrics. */
import { channel, tracingChannel } from 'node:diagnostics_channel'
import type { Diagnostics, RequestMessage } from '../driver.ts'

const requests = tracingChannel<object, RequestMessage>('zkcluster:request')
const states = channel('zkcluster:state')

export const DIAGNOSTICS: Diagnostics = {
  // Check each channel separately, because `requests.hasSubscribers` exists only since Node.js
  // 20.13.
  isTracing: () =>
    requests.start.hasSubscribers ||
    requests.end.hasSubscribers ||
    requests.asyncStart.hasSubscribers ||
    requests.asyncEnd.hasSubscribers ||
    requests.error.hasSubscribers,
  trace: (message, request) => requests.tracePromise(request, message),
  changed: message => states.publish(message),
}
