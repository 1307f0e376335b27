// How the page stays up to date. Every part gets its data from a Feed, and nothing else asks hb web.

import { ask, Refusal, silenceSeconds } from './ask.js'

// lateSeconds is after how long a request without an answer makes its feed old. A node may wait 5 s for a leader.
const lateSeconds = 6

// slowestSeconds is the longest pause that slow answers can cause.
const slowestSeconds = 10

// hiddenSeconds is the pause of the main feed while nobody looks. The title of the tab needs it.
const hiddenSeconds = 60

const feeds = new Set()
let main = null
let changed = () => {}

// onChange names the function to call whenever a feed has changed.
export function onChange(listener) {
  changed = listener
}

function refreshAll() {
  for (const feed of feeds) feed.refresh()
}

document.addEventListener('visibilitychange', () => document.hidden || refreshAll())

// A Feed asks for one kind of data again and again. It keeps the last answer through any failure.
export class Feed {
  value = null // the last answer
  at = null // when that came
  fault = null // why the last request has failed or is late

  #what
  #options
  #request = null // the controller of the request under way
  #isWanted = false // another request must follow at once
  #timer
  #failures = 0 // in a row
  #delays = [0, 0] // of the last two answers, in seconds

  // The options are:
  //   seconds   returns the pause between two requests; Infinity: only refresh asks again
  //   values    returns the parameters of a request
  //   take      is called with each answer
  //   isMain    this feed tells for all whether the node answers
  constructor(what, options) {
    this.#what = what
    this.#options = options
    if (options.isMain) main = this
    feeds.add(this)
    this.refresh()
  }

  // outage is why the value may be out of date, or null.
  get outage() {
    return main.fault ?? this.fault
  }

  get isBusy() {
    return this.#request !== null
  }

  // refresh asks after so many seconds, or else as soon as the request under way has ended.
  refresh(seconds = 0) {
    this.#isWanted = true
    this.#schedule(seconds)
  }

  stop() {
    feeds.delete(this)
    clearTimeout(this.#timer)
    this.#request?.abort()
  }

  #schedule(seconds) {
    clearTimeout(this.#timer)
    if (seconds === Infinity || !feeds.has(this)) return
    this.#timer = setTimeout(() => this.#run(), seconds * 1000)
  }

  async #run() {
    if (this.isBusy) return
    this.#isWanted = false
    this.#request = new AbortController()
    try {
      await this.#read(this.#request)
    } catch (error) {
      if (!(error instanceof Refusal)) reportError(error)
      this.fault = error
      this.#failures++
    }
    this.#request.abort()
    this.#request = null
    changed()
    this.#schedule(this.#isWanted ? 0 : this.#pause())
  }

  // read makes one request, and aborts it if nothing comes for too long.
  async #read(request) {
    const began = performance.now()
    let timers = []
    const heard = () => {
      timers.forEach(clearTimeout)
      timers = [setTimeout(() => this.#markLate(), lateSeconds * 1000), setTimeout(() => request.abort(), silenceSeconds * 1000)]
    }
    heard()
    let delay = null
    try {
      for await (const answer of ask(this.#what, this.#options.values?.() ?? {}, request.signal, heard)) {
        delay ??= (performance.now() - began) / 1000
        this.#accept(answer)
      }
    } finally {
      timers.forEach(clearTimeout)
    }
    this.#delays = [this.#delays[1], delay ?? 0]
  }

  #markLate() {
    this.fault ??= new Refusal({ message: `no answer has come for ${lateSeconds} s or more` }, 0)
    changed()
  }

  #accept(answer) {
    if (this === main && this.fault) refreshAll() // anything may have changed during the outage
    this.value = answer
    this.at = new Date()
    this.fault = null
    this.#failures = 0
    this.#options.take?.(answer)
    changed()
  }

  // pause returns after how many seconds to ask again.
  #pause() {
    if (document.hidden) return this === main ? hiddenSeconds : Infinity
    const usual = this.#options.seconds()
    if (this.#failures > 0) return Math.min(usual, 2 ** (this.#failures - 1), 30)
    // A node with thousands of members should spend at most a tenth of its time on this feed. One slow
    // answer says nothing about that, because the node may have hung.
    return Math.max(usual, Math.min(9 * Math.min(...this.#delays), slowestSeconds))
  }
}
