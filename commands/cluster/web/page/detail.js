// One member, task or schedule, in front of the page.

import { el, patch } from './dom.js'
import { MemberPage } from './member.js'
import { oldNote } from './parts.js'
import { SchedulePage } from './schedule.js'
import { TaskPage } from './task.js'

// pages are the kinds of pages. Each has a feed, stop() and view(). The view has a title, a status with
// its mood, and the content. It is null until there is something to show.
const pages = { task: TaskPage, member: MemberPage, schedule: SchedulePage }

// Detail shows what the address names behind its #.
export class Detail {
  #dialog
  #front
  #page = null
  #name = '' // of the page, such as "schedule backup"

  constructor(dialog, front) {
    this.#dialog = dialog
    this.#front = front
    dialog.addEventListener('close', () => dialog.open || this.#leave()) // the event comes late, perhaps after the next page
    dialog.addEventListener('click', (event) => event.target === dialog && dialog.close()) // beside it
    addEventListener('hashchange', () => this.#route())
    this.#route()
  }

  #leave() {
    this.#page?.stop()
    this.#page = null
    if (/^#\w+=/.test(location.hash)) history.replaceState(null, '', location.pathname + location.search)
  }

  #route() {
    const [, kind, id] = location.hash.match(/^#(task|member|schedule)=([\w.-]+)$/) ?? []
    if (!kind) {
      this.#dialog.close()
      return
    }
    this.#page?.stop()
    this.#page = new pages[kind](id, this.#front)
    this.#name = `${kind} ${id}`
    this.draw()
    if (!this.#dialog.open) this.#dialog.showModal()
    this.#dialog.querySelector('.close').focus()
    this.#dialog.scrollTop = 0
  }

  draw() {
    if (!this.#page) return
    const { feed } = this.#page
    const { title, status, mood, content } = this.#page.view() ?? { title: this.#name, content: [el('p', {}, feed.outage?.hint)] }
    const header = el('header', {},
      el('h2', { id: 'detail-title' }, el('bdi', {}, title)),
      status && el('span', { class: `status ${feed.outage ? '' : mood}` }, status),
      el('button', { type: 'button', class: 'close', 'aria-label': 'Close', onclick: () => this.#dialog.close() }, '×'),
      oldNote(feed))
    this.#keepingRow(() => patch(this.#dialog, [header, el('div', { key: this.#name, class: feed.outage ? 'old' : undefined }, ...content)]))
  }

  // keepingRow calls change, and then scrolls so that a visible row with the focus or the selection has not moved.
  #keepingRow(change) {
    const row = this.#dialog.querySelector('tr:focus-within') ?? getSelection().anchorNode?.parentElement?.closest('dialog tr')
    const top = row?.getBoundingClientRect().top
    change()
    const wasVisible = top >= 0 && top < innerHeight
    if (wasVisible && row.isConnected) this.#dialog.scrollBy(0, row.getBoundingClientRect().top - top)
  }
}
