// What a task prints, as it comes.

import { el, say } from './dom.js'

// escapes are what terminals obey.
const escapes = /\x1b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])/g

// most is how many lines are kept: a browser holds only so much.
const most = 3000

// Output is the last lines that a task has printed. Lines that came together are a block, so
// that the browser lays out only what is new; what has no end yet stands behind them.
export class Output {
  constructor() {
    this.tail = el('div')
    this.node = el('pre', { tabindex: 0, role: 'log', 'aria-label': 'What it has printed' }, this.tail)
    this.cut = el('p', { class: 'note', hidden: true }, 'Only the last lines are here; hb logs prints more.')
    this.empty = true
    this.lines = 0
    this.open = {} // lines without an end, by stream
    this.decoders = {}
  }

  // note says what is missing from the output.
  note(text) {
    say(this.cut, text).hidden = false
  }

  decode({ stream, data }) {
    const binary = atob(data), octets = new Uint8Array(binary.length)
    for (let i = 0; i < binary.length; i++) octets[i] = binary.charCodeAt(i)
    return [stream, (this.decoders[stream] ??= new TextDecoder()).decode(octets, { stream: true })]
  }

  // take adds a line of the answer.
  take({ pieces, skipped, fault }) {
    if (skipped) this.cut.hidden = false
    this.add([...(pieces ?? []).map((piece) => this.decode(piece)), ...(fault ? [['note', fault]] : [])])
  }

  // add shows pieces of text, each of a stream, and stays at the end if that was in sight.
  add(texts) {
    const last = this.node.scrollTop + this.node.clientHeight >= this.node.scrollHeight - 4
    const joined = []
    for (const [stream, text] of texts) {
      if (joined.at(-1)?.stream === stream) joined.at(-1).text += text
      else if (text) joined.push({ stream, text })
    }
    for (const { stream, text } of joined) this.block(stream, (this.open[stream] ?? '') + text)
    this.tail.replaceChildren(...Object.entries(this.open).map(([stream, text]) => Object.assign(document.createElement('span'), { className: stream, textContent: text })))
    while (this.lines > most && this.node.firstChild !== this.tail) {
      this.lines -= this.node.firstChild.lines
      this.node.firstChild.remove()
      this.cut.hidden = false
    }
    if (last) this.node.scrollTop = this.node.scrollHeight
  }

  // block adds the whole lines of a text.
  block(stream, text) {
    this.empty &&= !text
    const lines = text.replace(escapes, '').replace(/\r\n?/g, '\n').split('\n')
    this.open[stream] = lines.pop()
    if (!lines.length) return
    if (lines.length > most) this.cut.hidden = false
    const shown = lines.slice(-most)
    this.lines += shown.length
    this.node.insertBefore(Object.assign(document.createElement('div'), { className: stream, textContent: `${shown.join('\n')}\n`, lines: shown.length }), this.tail)
  }
}
