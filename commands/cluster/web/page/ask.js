// How the page asks hb web, which asks the node.

// Refusal is an answer that says why there is none.
export class Refusal extends Error {
  constructor({ message, hint }, status) {
    super(message)
    this.hint = hint
    this.status = status
  }
}

// silenceSeconds is how long the page waits for hb web, which itself waits 10 s for the node.
export const silenceSeconds = 15

// unanswered throws the refusal for a request that has failed or was aborted.
function unanswered() {
  throw new Refusal({ message: 'hb web does not answer: it has ended or hangs, or this machine was away', hint: 'if it has ended, hb web opens a new page' }, 0)
}

async function exchange(path, options) {
  const response = await fetch(path, options).catch(unanswered)
  if (response.ok) return response
  const fault = await response.json().catch(() => null)
  throw fault?.message ? new Refusal(fault, response.status) : foreign(response)
}

// foreign explains an answer that is not from hb web, such as the error or login page of a proxy.
const foreign = (response) => new Refusal({
  message: `a proxy answers in the place of hb web, with status ${response.status}`,
  hint: 'check that hb web runs; if the proxy wants a login, reload this page',
}, 0)

// enter exchanges the secret of the link for the cookie, and takes it out of sight.
export async function enter() {
  const secret = location.hash.match(/^#enter=(\w+)$/)
  if (!secret) return
  history.replaceState(null, '', location.pathname)
  await exchange('enter', { method: 'POST', body: secret[1], signal: AbortSignal.timeout(silenceSeconds * 1000) })
}

const query = (values) => {
  const words = new URLSearchParams()
  for (const [name, value] of Object.entries(values)) for (const v of [value].flat()) words.append(name, v)
  return words
}

// ask yields each line of an answer. Most answers have one line, and the output of a task goes on.
// It calls heard whenever some bytes have come.
export async function* ask(what, values, signal, heard) {
  const response = await exchange(`data/${what}?${query(values)}`, { signal })
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  const parse = (line) => {
    try {
      return JSON.parse(line)
    } catch {
      throw foreign(response)
    }
  }
  let rest = ''
  for (;;) {
    const { value, done } = await reader.read().catch(unanswered)
    if (done) break
    heard()
    const lines = value.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()
    for (const line of lines) yield parse(line)
  }
  if (rest) yield parse(rest)
}
