package cluster_test

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

// chromium is a Chromium without a screen, driven by its own protocol over two pipes.
type chromium struct {
	t      *testing.T
	to     io.Writer
	pipe   *os.File // under from
	from   *bufio.Reader
	calls  int
	errors []string // of all windows
	// expectsOutage keeps failed requests out of errors.
	expectsOutage bool
}

// browser is one window of a Chromium.
type browser struct {
	*chromium
	session string
}

// startBrowser starts one with an empty profile, which reaches only this machine. It skips,
// loudly, where there is none.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED by -short: the page of hb web in a browser is NOT tested in this run")
	}
	program, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("SKIPPED: chromium is not installed, so the page of hb web is NOT tested in a browser in this run")
	}
	args := []string{
		"--headless", "--remote-debugging-pipe", "--user-data-dir=" + t.TempDir(), "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
	}
	if os.Geteuid() == 0 { // Chromium does not start as root otherwise
		args = append(args, "--no-sandbox")
	}
	itReads, weWrite, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	weRead, itWrites, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.ExtraFiles = []*os.File{itReads, itWrites} // 3 and 4
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	itReads.Close()
	itWrites.Close()
	t.Cleanup(func() { // before its profile is removed
		weWrite.Close() // at which it ends by itself
		late := time.AfterFunc(20*time.Second, func() { cmd.Process.Kill() })
		cmd.Wait()
		late.Stop()
		weRead.Close()
	})
	c := &chromium{t: t, to: weWrite, pipe: weRead, from: bufio.NewReaderSize(weRead, 1<<20)}
	return c.newWindow()
}

// newWindow opens an empty window. Unlike a tab, it stays visible when another is opened.
func (c *chromium) newWindow() *browser {
	c.t.Helper()
	b := &browser{chromium: c}
	var target struct{ TargetID string }
	b.call("Target.createTarget", map[string]any{"url": "about:blank", "newWindow": true}, &target)
	var attached struct{ SessionID string }
	b.call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached)
	b.session = attached.SessionID
	b.call("Runtime.enable", nil, nil)
	b.call("Log.enable", nil, nil)
	b.call("Emulation.setFocusEmulationEnabled", map[string]any{"enabled": true}, nil)
	return b
}

// call makes one call of the protocol, and notes what the page complains of meanwhile.
func (b *browser) call(method string, params map[string]any, result any) {
	b.t.Helper()
	b.calls++
	if params == nil {
		params = map[string]any{}
	}
	text, err := json.Marshal(map[string]any{"id": b.calls, "method": method, "params": params, "sessionId": b.session})
	if b.session == "" {
		text, err = json.Marshal(map[string]any{"id": b.calls, "method": method, "params": params})
	}
	if err != nil {
		b.t.Fatal(err)
	}
	if _, err := b.to.Write(append(text, 0)); err != nil {
		b.t.Fatal(err)
	}
	b.pipe.SetReadDeadline(time.Now().Add(3 * time.Minute))
	for {
		text, err := b.from.ReadBytes(0)
		if err != nil {
			b.t.Fatalf("%s: %v", method, err)
		}
		var message struct {
			ID     int
			Method string
			Params json.RawMessage
			Result json.RawMessage
			Error  *struct{ Message string }
		}
		if err := json.Unmarshal(text[:len(text)-1], &message); err != nil {
			b.t.Fatal(err)
		}
		switch {
		case message.Method == "Log.entryAdded" && b.expectsOutage && isFromNetwork(message.Params):
		case message.Method == "Runtime.exceptionThrown" || message.Method == "Log.entryAdded":
			b.errors = append(b.errors, string(message.Params))
		case message.ID != b.calls:
		case message.Error != nil:
			b.t.Fatalf("%s: %s", method, message.Error.Message)
		default:
			if result != nil {
				if err := json.Unmarshal(message.Result, result); err != nil {
					b.t.Fatal(err)
				}
			}
			return
		}
	}
}

// isFromNetwork reports whether an entry of the browser's log is about a failed request.
func isFromNetwork(params json.RawMessage) bool {
	var added struct{ Entry struct{ Source string } }
	err := json.Unmarshal(params, &added)
	return err == nil && added.Entry.Source == "network"
}

// open goes to a page.
func (b *browser) open(url string) {
	b.t.Helper()
	b.call("Page.navigate", map[string]any{"url": url}, nil)
}

// eval gives what an expression in the page comes to, when it is a promise in the end.
func (b *browser) eval(expression string) any {
	b.t.Helper()
	var got struct {
		Result           struct{ Value any }
		ExceptionDetails *struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	b.call("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &got)
	if e := got.ExceptionDetails; e != nil {
		b.t.Fatalf("%s: %s %s", expression, e.Text, e.Exception.Description)
	}
	return got.Result.Value
}

// until waits for an expression in the page to be true.
func (b *browser) until(expression string) {
	b.t.Helper()
	ok := b.eval(fmt.Sprintf(`new Promise((yes) => {
		const end = Date.now() + 60000, look = () => {
			let is = false
			try { is = !!(%s) } catch {}
			is || Date.now() > end ? yes(is) : setTimeout(look, 20)
		}
		look()
	})`, expression))
	if ok != true {
		b.t.Fatalf("never true: %s\n%s\n%v", expression, b.eval("document.body.innerText"), b.errors)
	}
}

// text returns the visible text of the first element that a selector matches.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return b.eval(fmt.Sprintf(`document.querySelector(%q).innerText`, selector)).(string)
}

// sees waits until the visible text of an element matches a JavaScript regular expression.
func (b *browser) sees(selector, pattern string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`%s.test(document.querySelector(%q).innerText)`, pattern, selector))
}

// hold puts the focus on one element, and selects the text of another.
func (b *browser) hold(focused, selected string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`document.querySelector(%q) && document.querySelector(%q).textContent`, focused, selected))
	b.eval(fmt.Sprintf(`{
		document.querySelector(%q).focus()
		getSelection().selectAllChildren(document.querySelector(%q))
		window.held = { focus: document.activeElement, text: String(getSelection()) }
	}`, focused, selected))
	if b.eval(`held.focus !== document.body && held.text !== ""`) != true {
		b.t.Fatalf("cannot focus %s and select %s", focused, selected)
	}
}

// stillHolds checks that the focus and the selection are as hold has left them.
func (b *browser) stillHolds(when string) {
	b.t.Helper()
	if b.eval(`document.activeElement === held.focus`) != true {
		b.t.Errorf("%s the focus is on %.80v, want it on %.80v", when, b.eval(`document.activeElement.outerHTML`), b.eval(`held.focus.outerHTML`))
	}
	got := b.eval(`String(getSelection())`)
	want := b.eval(`held.text`)
	if got != want {
		b.t.Errorf("%s the selection is %q, want %q", when, got, want)
	}
}

// press has the page get a key, as from a keyboard.
func (b *browser) press(key string, code int) {
	b.t.Helper()
	text := map[string]string{"Enter": "\r"}[key]
	b.call("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": key, "code": key, "windowsVirtualKeyCode": code, "text": text}, nil)
	b.call("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": key, "code": key, "windowsVirtualKeyCode": code}, nil)
}

// size sets the width of the window, and whether the user likes it dark.
func (b *browser) size(width int, dark bool) {
	b.t.Helper()
	scheme := map[bool]string{false: "light", true: "dark"}[dark]
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": max(width*9/16, 740), "deviceScaleFactor": 1, "mobile": width < 500}, nil)
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// picture writes what the window shows.
func (b *browser) picture(file string) {
	b.t.Helper()
	var shot struct{ Data string }
	b.call("Page.captureScreenshot", nil, &shot)
	png, err := base64.StdEncoding.DecodeString(shot.Data)
	if err == nil {
		err = os.WriteFile(file, png, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
