// Times, durations and sizes as people read them.

const minute = 60, hour = 60 * minute, day = 24 * hour

// span is a duration of so many seconds, in its largest unit, or two.
export function span(seconds) {
  if (seconds < 1) return `${Math.max(0, Math.round(seconds * 1000))} ms`
  if (seconds < 10) return `${(Math.floor(seconds * 10) / 10).toFixed(1)} s`
  if (seconds < minute) return `${Math.floor(seconds)} s`
  if (seconds < hour) return `${Math.floor(seconds / minute)} min`
  if (seconds < 10 * hour) return `${Math.floor(seconds / hour)} h ${Math.floor((seconds % hour) / minute)} min`
  if (seconds < 2 * day) return `${Math.floor(seconds / hour)} h`
  return `${Math.floor(seconds / day)} days`
}

// whole is such a duration of which no part of a second matters.
const whole = (seconds) => (seconds < minute ? `${Math.floor(seconds)} s` : span(seconds))

let present = Date.now()

// setPresent sets the time from which ages are counted, in milliseconds. During an outage that is the
// time of the last answer, because nobody knows whether a task still runs.
export function setPresent(time) {
  present = time
}

// since is how many seconds ago a time was.
export const since = (time) => (present - new Date(time)) / 1000

// ago is how long ago a time was.
export const ago = (time) => (since(time) < 1 ? 'now' : `${whole(since(time))} ago`)

// until is how long it still takes.
export const until = (time) => (since(time) > -1 ? 'now' : `in ${whole(-since(time))}`)

// lasting is how long something goes on already.
export const lasting = (time) => `for ${whole(Math.max(0, since(time)))}`

// took is the time between two times, the second of which may be now.
export const took = (from, to) => span(to ? (Date.parse(to) - Date.parse(from)) / 1000 : since(from))

// clock is a time of day, with its date where that is not today's.
export function clock(time) {
  const t = new Date(time)
  const two = (n) => String(n).padStart(2, '0')
  const date = t.toDateString() === new Date().toDateString() ? '' : `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())} `
  return `${date}${two(t.getHours())}:${two(t.getMinutes())}:${two(t.getSeconds())}`
}

// trip is a round trip.
export function trip(seconds) {
  if (seconds === null || seconds === undefined) return ''
  const ms = seconds * 1000
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`
}

// bytes is a size.
export function bytes(n) {
  for (const unit of ['B', 'KiB', 'MiB']) {
    if (n < 1024) return `${n < 10 && unit !== 'B' ? n.toFixed(1) : Math.round(n)} ${unit}`
    n /= 1024
  }
  return `${n.toFixed(1)} GiB`
}

// many is a number of things.
export const many = (n, one, more = `${one}s`) => `${n} ${n === 1 ? one : more}`
