// Command packages makes a .deb and a .rpm of a tree of files as it is to stand on a
// machine; scripts/release calls it. It is a module of its own, so that hb does not
// depend on what it needs.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

func main() {
	if len(os.Args) != 7 {
		fmt.Fprintln(os.Stderr, "usage: packages TREE SCRIPTS VERSION ARCH SECONDS DIR")
		os.Exit(64)
	}
	seconds, err := strconv.ParseInt(os.Args[5], 10, 64)
	if err == nil {
		err = pack(os.Args[1], os.Args[2], os.Args[3], os.Args[4], time.Unix(seconds, 0).UTC(), os.Args[6])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "packages:", err)
		os.Exit(1)
	}
}

// ownerOf gives who answers for the packages, and their licence, as the copyright file of
// the tree has them.
func ownerOf(tree string) (contact, license string, err error) {
	text, err := os.ReadFile(filepath.Join(tree, "usr/share/doc/hb/copyright"))
	if errors.Is(err, fs.ErrNotExist) {
		return "the authors of hb <hb@localhost>", "not stated", nil
	}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		for field, into := range map[string]*string{"Upstream-Contact": &contact, "License": &license} {
			if name == field && *into == "" {
				*into = strings.TrimSpace(value)
			}
		}
	}
	if err == nil && (contact == "" || license == "") {
		err = errors.New("the copyright file has no line Upstream-Contact: or License:")
	}
	return contact, license, err
}

// pack writes both packages into a directory. Every time in them is the given one.
func pack(tree, scripts, version, arch string, at time.Time, dir string) error {
	contact, license, err := ownerOf(tree)
	if err != nil {
		return err
	}
	if arch == "arm" {
		arch = "arm6" // as it is compiled; armhf for Debian, armv6hl for RPM
	}
	for _, kind := range []string{"deb", "rpm"} {
		contents, err := contentsOf(tree, at)
		if err != nil {
			return err
		}
		info := nfpm.WithDefaults(&nfpm.Info{
			Name: "hb", Version: version, Arch: arch, Platform: "linux", Release: "1", MTime: at,
			Section: "admin", Priority: "optional",
			Maintainer: contact, License: license,
			Description: "one cluster of a handful of machines\n" +
				"hb finds a number of Linux machines, knows who is alive, agrees on who leads, keeps one\n" +
				"durable log, and runs each task given to it on the best machine, losing none.",
			Overridables: nfpm.Overridables{
				Contents: contents,
				Scripts: nfpm.Scripts{
					PreInstall:  filepath.Join(scripts, "preinstall"),
					PostInstall: filepath.Join(scripts, "postinstall"),
					PreRemove:   filepath.Join(scripts, "preremove"),
					PostRemove:  filepath.Join(scripts, "postremove"),
				},
				RPM: nfpm.RPM{BuildHost: "hb"},
			},
		})
		if kind == "rpm" { // dpkg needs none of this
			info.Depends = []string{"/bin/sh"} // for the scripts
			markDocumentation(info.Contents)
			for _, dir := range []string{"/usr/share/doc/hb", "/usr/share/hb", "/usr/share/hb/monitoring"} {
				info.Contents = append(info.Contents, directory(dir, at))
			}
		}
		packager, err := nfpm.Get(kind)
		if err != nil {
			return err
		}
		if err := write(packager, info, filepath.Join(dir, packager.ConventionalFileName(info))); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
	}
	return nil
}

// contentsOf lists the files of a tree, which belong to root.
func contentsOf(tree string, at time.Time) (contents files.Contents, err error) {
	err = filepath.WalkDir(tree, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		to, err := filepath.Rel(tree, path)
		contents = append(contents, &files.Content{Source: path, Destination: "/" + to, FileInfo: &files.ContentFileInfo{
			Mode: info.Mode().Perm(), Owner: "root", Group: "root", MTime: at, Size: info.Size(),
		}})
		return err
	})
	// hb copy needs a directory that exists, to roll out definitions.
	return append(contents, directory("/etc/hb/hb.d", at)), err
}

// markDocumentation marks the files that rpm -qd lists, and that rpm --excludedocs leaves out.
func markDocumentation(contents files.Contents) {
	for _, file := range contents {
		switch path := file.Destination; {
		case path == "/usr/share/doc/hb/copyright":
			file.Type = files.TypeRPMLicense
		case strings.HasPrefix(path, "/usr/share/doc/"), strings.HasPrefix(path, "/usr/share/man/"):
			file.Type = files.TypeRPMDoc
		}
	}
}

// directory returns the entry of a directory that the package owns.
func directory(path string, at time.Time) *files.Content {
	return &files.Content{Destination: path, Type: files.TypeDir, FileInfo: &files.ContentFileInfo{
		Mode: 0o755, Owner: "root", Group: "root", MTime: at,
	}}
}

func write(packager nfpm.Packager, info *nfpm.Info, path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := packager.Package(info, f); err != nil {
		f.Close()
		return err
	}
	fmt.Println(filepath.Base(path))
	return f.Close()
}
