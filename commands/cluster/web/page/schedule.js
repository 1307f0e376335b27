// The page of one schedule: its settings, its runs, and how long they took.

import { el, linked } from './dom.js'
import { Feed } from './feed.js'
import { runWords } from './jobs.js'
import { commandBox, commands, facts, staleNote, table } from './parts.js'
import { exitWords, mood } from './tasks.js'
import { ago, clock, many, span, until } from './words.js'

// plot has a bar for each run that has ended, the newest last.
function plot(runs) {
  const ended = runs.filter((r) => r.at).reverse(), longest = Math.max(0, ...ended.map((r) => r.took_seconds))
  if (!longest) return ''
  const bar = (r) => {
    const style = { height: `${(100 * r.took_seconds) / longest}%` }
    return el('a', { key: r.task, href: `#task=${r.task}`, class: mood(r.status), title: runWords(r), 'aria-label': runWords(r), tabindex: -1, style })
  }
  const median = ended.map((r) => r.took_seconds).sort((a, b) => a - b)[Math.floor(ended.length / 2)]
  return el('figure', {}, el('div', { class: 'durations' }, ...ended.map(bar)),
    el('figcaption', {}, `Durations of the last ${many(ended.length, 'run')}, oldest first: the median is ${span(median)}, the longest ${span(longest)}`))
}

const runCells = (r) => [
  r.at ? clock(r.at) : '', el('span', {}, el('span', { class: `status ${mood(r.status)}` }, r.status), ` ${r.reason ?? exitWords(r.exit)}`),
  r.node, r.took_seconds ? span(r.took_seconds) : '', el('a', { href: `#task=${r.task}` }, 'output'),
]

function content(s) {
  return [
    staleNote(s),
    commandBox(s.command),
    facts([
      ...s.troubles.map((text) => ['problem', el('span', { class: s.trouble ? 'bad' : undefined }, ...linked(text))]),
      ['when', s.cron ? `${s.cron} (${s.zone})` : `at the event ${s.event}`],
      ['next', s.paused ? 'it is paused' : s.next[0] && `${clock(s.next[0])}, ${until(s.next[0])}`],
      ['machine silent', s.silent?.join(' ')], ['no machine', s.stranded?.join(' ')],
      ['last skip', s.last_skipped && `${clock(s.last_skipped)}: ${s.skip_reason}`],
      ['last success', s.succeeded && `${clock(s.succeeded)}, ${ago(s.succeeded)}`],
      ['overdue after', s.overdue_after && span(s.overdue_after)], ['jitter', s.jitter && span(s.jitter)],
      ['overlap', s.overlap], ['catch up', s.cron && `${s.catch_up}${s.within ? `, within ${span(s.within)}` : ''}`],
      ...(s.options ?? []), ['group', s.group],
      ['set', s.set && `${clock(s.set)}${s.by ? `, by ${s.by}` : ''}`], ['runs', `${s.fired} submitted, ${s.skipped} skipped`],
    ]),
    commands(s.advice),
    plot(s.runs),
    s.runs.length ? table('Runs', ['ended', 'result', 'machine', 'took', ''], s.runs.map((r) => [r.task, runCells(r)])) : el('p', { class: 'none' }, 'It has not run yet.'),
  ]
}

export class SchedulePage {
  constructor(name) {
    this.feed = new Feed('schedule', { values: () => ({ name }), seconds: () => 3 })
  }

  stop() {
    this.feed.stop()
  }

  view() {
    const s = this.feed.value
    return s && { title: s.name, status: s.trouble || (s.paused ? 'paused' : ''), mood: s.trouble ? 'bad' : '', content: content(s) }
  }
}
