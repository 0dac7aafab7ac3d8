import type { Socket } from 'node:net'

const ANSWER_MAX_BYTES = 4 << 20

interface Answer {
  readonly text: string
  readonly wasConnected: boolean
  readonly hadError: boolean
}

/**
 * Reads a new connection until it closes, such as the answer to `srvr`. Closes it after `limitMs`,
 * or if the answer is too long. Never rejects.
 */
export function readAnswer(socket: Socket, limitMs: number): Promise<Answer> {
  let text = ''
  let wasConnected = false
  const limit = setTimeout(() => socket.destroy(), limitMs)
  socket.once('connect', () => (wasConnected = true))
  socket.setEncoding('latin1').on('data', (chunk: string) => {
    text += chunk
    if (text.length > ANSWER_MAX_BYTES) socket.destroy()
  })
  socket.on('error', () => {})
  return new Promise(resolve => {
    socket.once('close', hadError => {
      clearTimeout(limit)
      resolve({ text, wasConnected, hadError })
    })
  })
}
