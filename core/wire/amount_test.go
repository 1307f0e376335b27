package wire

import (
	"strings"
	"testing"
)

func TestAmountsAreReadAndWrittenAsPeopleDo(t *testing.T) {
	for word, want := range map[string]struct {
		amount uint64
		text   string
	}{
		"gpu=2":         {2, "2 gpu"},
		"licence=1024":  {1024, "1024 licence"},
		"mem=16G":       {16 << 30, "16G mem"},
		"mem=1536M":     {1536 << 20, "1536M mem"},
		"mem=65364444K": {65364444 << 10, "62.3G mem"},
		"mem=1048577":   {1<<20 + 1, "1M mem"},
		"cpus=4":        {4000, "4 cpus"},
		"cpus=0.5":      {500, "0.5 cpus"},
		"cpus=1.25":     {1250, "1.25 cpus"},
	} {
		a, err := ParseAmount(word)
		if err != nil {
			t.Errorf("%s: %v", word, err)
			continue
		}
		if a.Amount != want.amount || a.Text() != want.text || a.Word() != word {
			t.Errorf("%s is %d, %q and %q; want %d and %q", word, a.Amount, a.Text(), a.Word(), want.amount, want.text)
		}
	}
}

func TestAnAmountThatMakesNoSenseIsRefusedWithWhatWouldBeRight(t *testing.T) {
	for word, want := range map[string]string{
		"gpu":             "gpu=1",
		"gpu=":            "whole number",
		"gpu=0":           "whole number from 1",
		"gpu=-1":          "whole number from 1",
		"gpu=+1":          "whole number",
		"gpu=1e3":         "whole number",
		"gpu=1.5":         "whole number",
		"gpu=5000":        "to 1024",
		"GPU=1":           "small letters",
		"g-pu=1":          "small letters",
		"=1":              "small letters",
		"mem=16X":         "mem=16G",
		"mem=16 GB":       "mem=16G",
		"mem=16":          "less than 1M",
		"mem=-1":          "mem=16G",
		"mem=9999999999T": "mem=16G",
		"memory=1G":       "called mem",
		"cpu=1":           "called cpus",
		"cpus=0":          "from 0.01",
		"cpus=0.001":      "from 0.01",
		"cpus=1.":         "cpus=4",
		"cpus=.5":         "cpus=4",
		"cpus=1e3":        "cpus=4",
		"cpus=NaN":        "cpus=4",
		"task_id=1":       "HB_TASK_ID",
		"node=1":          "HB_NODE",
	} {
		if a, err := ParseAmount(word); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s is %v with the error %v, want one with %q", word, a, err, want)
		}
	}
	if _, err := ParseAmounts([]string{"gpu=1", "mem=1G", "gpu=2"}); err == nil || !strings.Contains(err.Error(), "gpu is given twice") {
		t.Errorf("gpu twice gives %v", err)
	}
}

func TestAmountsFromOutsideAreHeldAgainstWhatPeopleMayWrite(t *testing.T) {
	for _, list := range [][]*Amount{
		{{Name: "gpu"}}, {{Name: "gpu", Amount: 1 << 40}}, {{Name: "Gpu", Amount: 1}}, {{Name: "mem", Amount: 5}}, {{}}, {nil},
		{{Name: "b", Amount: 1}, {Name: "a", Amount: 1}}, {{Name: "a", Amount: 1}, {Name: "a", Amount: 1}},
		{{Name: "a=1,b", Amount: 1}},
	} {
		if CheckAmounts(list) == nil {
			t.Errorf("%v is taken", list)
		}
	}
	if err := CheckAmounts([]*Amount{{Name: "cpus", Amount: 10}, {Name: "gpu", Amount: 1}, {Name: "mem", Amount: 1<<20 + 7}}); err != nil {
		t.Error(err)
	}
}
