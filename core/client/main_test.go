package client_test

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hb/core/client/clienttest"
)

// TestMain builds hb, and starts the node that Open finds in the examples.
func TestMain(m *testing.M) {
	if err := runWithNode(m); err != nil {
		log.Fatal(err)
	}
}

func runWithNode(m *testing.M) error {
	dir, err := os.MkdirTemp("", "hb-client-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	binary := filepath.Join(dir, "hb")
	if built := os.Getenv("HB_UNDER_TEST"); built != "" {
		binary = built
	} else if out, err := exec.Command("go", "build", "-o", binary, "hb").CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	if err := os.Setenv("HB_BINARY", binary); err != nil {
		return err
	}
	node, err := clienttest.Launch("--name", "a", "--slots", "4")
	if err != nil {
		return err
	}
	if err = os.Setenv("HB_SOCKET", node.Socket); err == nil {
		m.Run()
	}
	return errors.Join(err, node.Close())
}
