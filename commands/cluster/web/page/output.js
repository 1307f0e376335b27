// What a task prints, as it comes.

import { el } from './dom.js'
import { Feed } from './feed.js'
import { oldNote } from './parts.js'

// escapes are what terminals obey.
const escapes = /\x1b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])/g

// most is how many lines are kept: a browser holds only so much.
const most = 3000

// Output is the last lines that a task has printed. Lines that came together are a block, so
// that the browser lays out only what is new; what has no end yet stands behind them.
export class Output {
  constructor(id) {
    this.tail = document.createElement('div')
    this.node = Object.assign(document.createElement('pre'), { tabIndex: 0, role: 'log', ariaLabel: 'What it has printed' })
    this.clear()
    this.seen = new Map() // how many bytes have come, by attempt
    this.end = null // the last line of the answer
    this.feed = new Feed('output', { values: () => ({ id }), take: (line) => this.take(line), seconds: () => this.pause() })
  }

  clear() {
    this.tail.replaceChildren()
    this.node.replaceChildren(this.tail)
    this.empty = true
    this.isCut = false
    this.isFromRecord = false
    this.lines = 0
    this.open = {} // lines without an end, by stream
    this.decoders = {}
  }

  // pause returns after how many seconds to ask again. What a member lacks may come when it is back.
  pause() {
    if (!this.end) return 1
    return this.end.fault || this.isOnlyTheEnd() ? 15 : Infinity
  }

  isOnlyTheEnd() {
    return this.isFromRecord && Boolean(this.end.task?.result.tail_truncated)
  }

  // missing returns what is missing from the output.
  missing() {
    if (this.end?.fault) return this.end.fault
    if (this.isOnlyTheEnd()) return `This is only the end, from the task's record: ${this.end.task.attempts.at(-1)?.node ?? 'its member'} is down, or has deleted the rest.`
    if (this.end && this.empty) return 'It has printed nothing.'
    return this.isCut ? 'Only the last lines are here; hb logs prints more.' : ''
  }

  // view describes the section. Its page says if it is old itself.
  view(isPageOld) {
    const missing = this.missing()
    return el('section', { class: 'output' }, el('h3', {}, 'Output'), !isPageOld && oldNote(this.feed), missing && el('p', { class: 'note' }, missing), this.node)
  }

  // unseen returns the bytes of a piece that have not come before. After an outage the answer begins anew.
  unseen({ attempt, offset, stream, data }) {
    const binary = atob(data ?? '')
    const seen = this.seen.get(attempt) ?? 0
    this.seen.set(attempt, Math.max(seen, offset + binary.length))
    const fresh = binary.slice(Math.max(0, seen - offset))
    const octets = new Uint8Array(fresh.length)
    for (let i = 0; i < fresh.length; i++) octets[i] = fresh.charCodeAt(i)
    return { stream, octets }
  }

  decode({ stream, octets }) {
    this.decoders[stream] ??= new TextDecoder()
    return [stream, this.decoders[stream].decode(octets, { stream: true })]
  }

  // take adds a line of the answer. If the task's member sends nothing, its record has the end of the output.
  take(line) {
    const pieces = (line.pieces ?? []).map((piece) => this.unseen(piece)).filter((piece) => piece.octets.length > 0)
    if (pieces.length > 0) {
      if (this.isFromRecord) this.clear()
      this.end = null
      this.isCut ||= line.skipped > 0
      this.add(pieces.map((piece) => this.decode(piece)))
    }
    if (this.end?.fault) this.end = null // that was an earlier answer
    if (!line.ended) return
    this.end = line
    const result = line.task?.result
    if (this.empty && result) {
      this.add([['stdout', result.stdout_tail], ['stderr', result.stderr_tail]])
      this.isFromRecord = !this.empty
    }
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
      this.isCut = true
    }
    if (last) this.node.scrollTop = this.node.scrollHeight
  }

  // block adds the whole lines of a text.
  block(stream, text) {
    this.empty &&= !text
    const lines = text.replace(escapes, '').replace(/\r\n?/g, '\n').split('\n')
    this.open[stream] = lines.pop()
    if (!lines.length) return
    if (lines.length > most) this.isCut = true
    const shown = lines.slice(-most)
    this.lines += shown.length
    this.node.insertBefore(Object.assign(document.createElement('div'), { className: stream, textContent: `${shown.join('\n')}\n`, lines: shown.length }), this.tail)
  }
}
