package client

import (
	"strings"
	"testing"
)

func TestAScriptIsReadByItsInterpreter(t *testing.T) {
	for script, want := range map[string]string{
		"echo":                       "/bin/sh",
		"#!/bin/bash\necho":          "/bin/bash",
		"#! /bin/bash -eu \necho":    "/bin/bash -eu",
		"#!/usr/bin/env python3":     "/usr/bin/env python3",
		"#!/usr/bin/env -S awk -f\n": "/usr/bin/env -S awk -f",
		"#!\n":                       "/bin/sh",
	} {
		if got := strings.Join(interpreter(script), " "); got != want {
			t.Errorf("%q: %q, want %q", script, got, want)
		}
	}
}
