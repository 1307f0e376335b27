package control

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// descriptionsFile describes each type of the API, and each of its keys.
const descriptionsFile = "openapi.txt"

// readDescriptions returns the entries of descriptionsFile by TYPE and TYPE.KEY.
func readDescriptions(t *testing.T) map[string]string {
	t.Helper()
	data, err := os.ReadFile(descriptionsFile)
	if err != nil {
		t.Fatal(err)
	}
	entries := map[string]string{}
	var typeName string
	for i, line := range strings.Split(string(data), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, text, _ := strings.Cut(line, ": ")
		if key, ok := strings.CutPrefix(name, "  "); ok {
			name = typeName + "." + key
		} else {
			typeName = name
		}
		if !strings.HasSuffix(text, ".") {
			t.Errorf("%s:%d: got %q, want a name, a colon and a text with a full stop", descriptionsFile, i+1, line)
		}
		if entries[name] != "" {
			t.Errorf("%s:%d: %s is described twice", descriptionsFile, i+1, name)
		}
		entries[name] = text
	}
	return entries
}

// describeSchemas adds a description to each schema and property. It fails the test for an entry
// that is missing or stale.
func describeSchemas(t *testing.T, schemas object) {
	t.Helper()
	entries := readDescriptions(t)
	take := func(name string) string {
		text := entries[name]
		if text == "" {
			t.Errorf("%s lacks a description of %s", descriptionsFile, name)
		}
		delete(entries, name)
		return text
	}
	for name, value := range schemas {
		schema := value.(object)
		schema["description"] = take(name)
		references := object{} // OpenAPI 3.0 allows no description beside a $ref
		for key, value := range schema["properties"].(object) {
			property := value.(object)
			if property["$ref"] != nil {
				references[key] = take(name + "." + key)
			} else {
				property["description"] = take(name + "." + key)
			}
		}
		if len(references) > 0 {
			schema["x-hb-descriptions"] = references
		}
	}
	for name := range entries {
		t.Errorf("%s describes %s, which the API does not have", descriptionsFile, name)
	}
}

func TestDescriptionsReferToKeysThatExist(t *testing.T) {
	entries := readDescriptions(t)
	reference := regexp.MustCompile(`\b[Aa]s in ([A-Z]\w+)`)
	for name, text := range entries {
		_, key, _ := strings.Cut(name, ".")
		for _, match := range reference.FindAllStringSubmatch(text, -1) {
			if entries[match[1]+"."+key] == "" {
				t.Errorf("%s says %q, but %s has no key %q", name, match[0], match[1], key)
			}
		}
	}
}
