// The page of hb web. It is drawn anew whenever an answer comes, the user acts, or a second passes.

import { enter } from './ask.js'
import { Detail } from './detail.js'
import { el, patch, plain } from './dom.js'
import { onChange } from './feed.js'
import { Front } from './front.js'
import { setPresent } from './words.js'
import { stateView, wrongView } from './wrong.js'

const header = document.querySelector('body > header')
const main = document.getElementById('all')

function draw(front, detail) {
  const { look } = front
  setPresent(look.fault && look.at ? look.at.getTime() : Date.now())
  const status = look.value?.status
  const name = status?.cluster.name ?? status?.name ?? 'hb'
  const count = (look.value?.count ?? 0) + (look.fault ? 1 : 0)
  if (status) document.title = `${count ? `(${count}) ` : ''}${plain(name)} – hb`
  patch(header, [el('h1', { id: 'cluster' }, name), stateView(look), ...front.headerView()])
  patch(main, [wrongView(look), front.view()])
  detail.draw()
}

function follow() {
  const front = new Front()
  const detail = new Detail(document.getElementById('detail'), front)
  let isDue = false
  const redraw = () => {
    if (isDue) return
    isDue = true
    queueMicrotask(() => {
      isDue = false
      draw(front, detail)
    })
  }
  onChange(redraw)
  for (const event of ['click', 'input', 'resize']) addEventListener(event, redraw)
  setInterval(() => document.hidden || redraw(), 1000)
  redraw()
}

function showRefusal(fault) {
  patch(header, [el('h1', {}, 'hb'), stateView({ fault })])
  patch(main, [wrongView({ fault })])
}

enter().then(follow, showRefusal)
