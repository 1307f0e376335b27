// How the page asks hb web, which asks the node.

// Refusal is an answer that says why there is none.
export class Refusal extends Error {
  constructor({ message, hint }, status) {
    super(message)
    this.hint = hint
    this.status = status
  }
}

const ended = { message: 'hb web does not answer any more: it has ended, or this machine was away', hint: 'hb web opens a new page' }

async function exchange(path, options) {
  let response
  try {
    response = await fetch(path, options)
  } catch (error) {
    if (error.name === 'AbortError') throw error
    throw new Refusal(ended, 0)
  }
  if (response.ok) return response
  const fault = await response.json().catch(() => null)
  throw fault?.message ? new Refusal(fault, response.status) : foreign(response)
}

// foreign explains an answer that is not from hb web, such as the error or login page of a proxy.
const foreign = (response) => new Refusal({
  message: `a proxy answers in the place of hb web, with status ${response.status}`,
  hint: 'check that hb web runs, and reload this page',
}, 0)

// enter exchanges the secret of the link for the cookie, and takes it out of sight.
export async function enter() {
  const secret = location.hash.match(/^#enter=(\w+)$/)
  if (!secret) return
  history.replaceState(null, '', location.pathname)
  await exchange('enter', { method: 'POST', body: secret[1] })
}

const query = (values) => {
  const words = new URLSearchParams()
  for (const [name, value] of Object.entries(values)) for (const v of [value].flat()) words.append(name, v)
  return words
}

// ask gives one answer.
export async function ask(what, values = {}) {
  const response = await exchange(`data/${what}?${query(values)}`)
  try {
    return await response.json()
  } catch (error) {
    throw error instanceof SyntaxError ? foreign(response) : new Refusal(ended, 0)
  }
}

// follow hands on each line of an answer that goes on.
export async function follow(what, values, signal, each) {
  const response = await exchange(`data/${what}?${query(values)}`, { signal })
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  for (let rest = ''; ;) {
    const { value, done } = await reader.read()
    if (done) return
    const lines = (rest + value).split('\n')
    rest = lines.pop()
    lines.forEach((line) => each(JSON.parse(line)))
  }
}

// again does something at once and every so many seconds, while somebody looks, but for no
// more than a tenth of the time: of thousands of members there is much to tell. While nobody
// looks it does it once a minute, if it is for the title. It returns how to do it now.
export function again(seconds, job, always = false) {
  let timer, busy = false, once = false
  const run = async () => {
    clearTimeout(timer)
    if (busy) {
      once = true
      return
    }
    busy = true
    const began = performance.now()
    await job()
    busy = false
    if (once) {
      once = false
      return run()
    }
    if (!document.hidden) timer = setTimeout(run, Math.max(seconds * 1000, 9 * (performance.now() - began)))
    else if (always) timer = setTimeout(run, 60_000)
  }
  document.addEventListener('visibilitychange', () => document.hidden || run())
  run()
  return run
}
