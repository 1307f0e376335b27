// What is wrong: in a few words for the header, and in full for the banner.

import { el, linked } from './dom.js'
import { oldWords } from './parts.js'
import { clock, many } from './words.js'

// stateOf returns the class and the words of the cluster's state.
function stateOf({ value, fault }) {
  if (fault) return ['bad', fault.status === 403 ? 'closed' : 'no answer']
  if (!value) return [undefined, 'asking the node …']
  if (value.count === 0) return ['well', 'all is well']
  return [value.wrong.some((f) => f.severity === 'bad') ? 'bad' : 'warn', `${many(value.count, 'thing')} to look at`]
}

// stateView describes the state of the cluster, from the main feed.
export function stateView(look) {
  const [kind, words] = stateOf(look)
  return el('p', { id: 'state', role: 'status', class: kind }, words)
}

const keyOf = (finding) => `${finding.id} ${finding.subject ?? ''}`

// opened has the keys of the findings that show what to do.
let opened = new Set()

// findingView always gives the whole reason. It says what to do only if the finding is open, because a
// long list would otherwise hide the rest of the page.
function findingView(f, isOld) {
  const key = keyOf(f)
  const isOpen = opened.has(key)
  const open = (event) => {
    opened.add(key)
    event.target.nextSibling.focus() // the button is about to go
  }
  const remedies = el('ul', { class: 'remedy' }, ...(f.remedy ?? []).map((line) => el('li', {}, ...linked(line))))
  return el('li', { key, class: isOld ? `${f.severity} old` : f.severity },
    el('p', { class: 'what' }, ...linked(f.what)),
    f.why && el('p', {}, ...linked(f.why)),
    f.since && el('p', { class: 'since' }, `since ${clock(f.since)}`),
    !isOpen && el('button', { type: 'button', onclick: open }, 'what to do'),
    el('div', { class: isOpen ? 'open' : undefined, tabindex: -1 }, isOpen && remedies))
}

// wrongView describes the banner: first that the node does not answer, and then what it has said, the worst first.
export function wrongView(look) {
  const { value, fault } = look
  const outage = fault && { id: 'outage', severity: 'bad', what: fault.message, why: oldWords(look), remedy: fault.hint ? [fault.hint] : [] }
  const all = [outage, ...(value?.wrong ?? [])].filter(Boolean)
  opened = new Set(all.map(keyOf).filter((key, i) => opened.has(key) || i === 0 || all.length <= 2))
  return el('section', { id: 'wrong', 'aria-label': 'What is wrong', hidden: all.length === 0 },
    el('ul', {}, ...all.map((f) => findingView(f, fault && f !== outage))))
}
