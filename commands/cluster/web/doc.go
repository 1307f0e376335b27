// Package web serves the page of hb web to one browser, or to a reverse proxy (shared.go). The
// page (page/, embedded whole) asks for data by name, and cluster.go, work.go, task.go,
// schedule.go, member.go, story.go and output.go get it from the node. None of them waits for a
// node that is away: page/feed.js repeats every request, and page/dom.js changes only what differs.
//
// Anything on this machine, and any page that its user has open, can reach a port on
// loopback. So a request on that port gets an answer only
//
//   - under a path that nobody can guess. Cookies know no ports: the path also keeps this
//     one from other servers on the same host.
//   - to a Host that is this machine. The name of a site that has itself resolved to
//     127.0.0.1 (DNS rebinding) is none.
//   - without the Origin of another site.
//   - with the cookie, for all that is about the cluster. The browser gets it once, for
//     the secret behind the # of the link, which never is in a request's first line.
//
// Other users can see the link among the arguments of the browser. Whoever comes with it a
// second time, and without the cookie, gets nothing; the first is let in no longer,
// either, and there is a new link, which only the terminal shows.
package web
