package config

import "hb/core/config/paths"

// DefaultPath calls paths.DefaultPath.
func DefaultPath(uid int, env func(string) string) string { return paths.DefaultPath(uid, env) }

// DefaultSocket calls paths.DefaultSocket.
func DefaultSocket(uid int, env func(string) string) string { return paths.DefaultSocket(uid, env) }

// DefaultData calls paths.DefaultData.
func DefaultData(uid int, env func(string) string) string { return paths.DefaultData(uid, env) }
