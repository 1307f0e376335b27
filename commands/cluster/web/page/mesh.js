// Who hears whom: a table of round trips, or, of many members, a picture of them.

import { el, linked } from './dom.js'
import { clock, trip } from './words.js'

const widestTable = 10

// slowest finds the longest round trip.
function slowest({ names, trips }) {
  let worst = { seconds: -1 }
  trips.forEach((row, from) => row.forEach((seconds, to) => {
    if (seconds > worst.seconds) worst = { seconds, from: names[from], to: names[to] }
  }))
  return worst.seconds < 0 ? '' : `The slowest answer, from ${worst.to} to ${worst.from}, takes ${trip(worst.seconds)}.`
}

function table({ names, trips }) {
  const head = el('tr', {}, el('td'), ...names.map((n) => el('th', { scope: 'col' }, n)))
  return el('div', { class: 'scrolls', tabindex: 0, role: 'region', 'aria-label': 'Round trips' }, el('table', {}, head, ...trips.map((row, from) => el('tr', { key: names[from] }, el('th', { scope: 'row' }, names[from]),
    ...row.map((seconds, to) => el('td', { class: seconds === -1 ? 'bad' : undefined }, from === to ? '' : seconds === null ? '?' : seconds === -1 ? 'lost' : trip(seconds)))))))
}

// colours are those of the page, as its user likes it.
function colours() {
  const style = getComputedStyle(document.documentElement)
  return { lost: style.getPropertyValue('--bad'), unknown: style.getPropertyValue('--faint'), heard: style.getPropertyValue('--data') }
}

// picture has a dot for each pair: the darker the slower, red where packets are lost.
function picture({ names, trips }) {
  const size = Math.max(3, Math.floor(600 / names.length)), all = size * names.length
  const canvas = Object.assign(document.createElement('canvas'), { width: all, height: all, role: 'img', ariaLabel: `A dot for each two of ${names.length} members; what is wrong stands above.` })
  const paint = canvas.getContext('2d'), { lost, unknown, heard } = colours()
  trips.forEach((row, from) => row.forEach((seconds, to) => {
    if (from === to) return
    paint.fillStyle = seconds === -1 ? lost : seconds === null ? unknown : heard
    paint.globalAlpha = seconds > 0 ? Math.min(1, Math.max(0.15, 0.3 + 0.25 * Math.log10(seconds * 1000))) : 1
    paint.fillRect(to * size, from * size, size - 1, size - 1)
  }))
  canvas.addEventListener('mousemove', (event) => {
    const from = Math.floor((event.offsetY / canvas.clientHeight) * names.length), to = Math.floor((event.offsetX / canvas.clientWidth) * names.length)
    const seconds = trips[from]?.[to]
    canvas.title = from === to || seconds === undefined ? '' : `${names[from]} to ${names[to]}: ${seconds === null ? 'unknown' : seconds === -1 ? 'lost' : trip(seconds)}`
  })
  return canvas
}

const pictures = new WeakMap() // by mesh, so that each is painted once

function pictureOf(mesh) {
  if (!pictures.has(mesh)) pictures.set(mesh, picture(mesh))
  return pictures.get(mesh)
}

// meshView describes what probing has found at a time.
export function meshView(mesh, time, members) {
  const dead = members.filter((m) => m.status === 'dead' && !m.pool).map((m) => m.name)
  const down = dead.length ? ` ${dead.length > 5 ? `${dead.length} members` : dead.join(', ')} ${dead.length === 1 ? 'is' : 'are'} down.` : ''
  if (mesh.names.length < 2) return [el('p', { class: 'none' }, `There is no other member to reach.${down}`)]
  const words = mesh.wrong.length ? mesh.wrong.slice(0, 12).map((line) => el('li', { class: 'bad' }, ...linked(line))) : [el('li', {}, `${mesh.of ? `A sample of ${mesh.names.length} of ${mesh.of}` : down ? mesh.names.length : `All ${mesh.names.length}`} members can reach each other.${down}`)]
  if (mesh.wrong.length > 12) words.push(el('li', {}, `${mesh.wrong.length - 12} more: hb probe --mesh`))
  return [el('ul', { class: 'said' }, ...words, el('li', {}, `Measured at ${clock(time)}. ${slowest(mesh)}`)), mesh.names.length > widestTable ? pictureOf(mesh) : table(mesh)]
}
