package tasks_test

import (
	"testing"

	"hb/commands"
	"hb/commands/apptest"
)

func TestMain(m *testing.M) { apptest.Main(m, commands.Main) }
