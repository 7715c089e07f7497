package clienttest

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A recipe is a section of docs/testing.md. Each of its code blocks that begins with a file name in a comment becomes this file.
// Its sh blocks then run in the folder of these files.
type recipe struct {
	heading string
	// needs is a shell command that fails if the language or a library is missing.
	needs string
	// project has the files that the reader's project already has.
	project map[string]string
	// passed matches the output, to show that the tests were found.
	passed string
}

var goProject = map[string]string{
	"go.mod":  "module shop\n\ngo 1.27\n",
	"go.work": "go $GOVERSION\n\nuse (\n\t.\n\t$REPOSITORY\n)\n",
}

var recipes = []recipe{
	{"Go", "go version", goProject, `ok\s+shop`},
	{"Move the clock", "go version", goProject, `ok\s+shop`},
	{"pytest", "python3 -c 'import pytest, psycopg'", nil, "3 passed"},
	{"Django", "python3 -c 'import django, psycopg2'", nil, "Ran 1 test"},
	{"Rails", `ruby -e 'require "rails"; require "active_record"; require "pg"'`, map[string]string{
		"bin/rails":           "#!/usr/bin/env ruby\nrequire 'pathname'\nAPP_PATH = File.expand_path('../config/application', __dir__)\nrequire 'rails/commands'\n",
		"config.ru":           "",
		"Rakefile":            "require_relative 'config/application'\nRails.application.load_tasks\n",
		"config/database.yml": "test:\n  adapter: postgresql\n  database: shop_test\n",
		"config/application.rb": "require 'rails'\nrequire 'active_record/railtie'\nrequire 'rails/test_unit/railtie'\n" +
			"class Shop < Rails::Application\n  config.eager_load = false\nend\n",
		"config/environment.rb": "require_relative 'application'\nRails.application.initialize!\n",
	}, "1 runs, 1 assertions, 0 failures, 0 errors"},
	{"node:test", `node -e 'require("pg"); require("node:test")'`, nil, "pass 1"},
	{"JUnit", "javac -version && ls " + driverJar + " /usr/share/java/junit-platform-console.jar", nil, "2 tests successful"},
	{"Clusters and faults", "go version", goProject, `ok\s+shop`},
	{"Faults in other languages", "python3 -c 'import pytest, psycopg'", nil, "1 passed"},
	{"Without a command", "true", nil, `\(1 row\)`},
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```")
	fileName  = regexp.MustCompile(`^(?:#|//) ([\w/.]+\.\w+)\n`)
)

// TestRecipes runs the recipes of docs/testing.md as they are written.
func TestRecipes(t *testing.T) {
	if err := extra(); err != nil {
		t.Skip(err)
	}
	repository, err := filepath.Abs("../../..")
	require.NoError(t, err)
	document, err := os.ReadFile(filepath.Join(repository, "docs/testing.md"))
	require.NoError(t, err)
	module, err := os.ReadFile(filepath.Join(repository, "go.mod"))
	require.NoError(t, err)
	expand := strings.NewReplacer("$REPOSITORY", repository, "$GOVERSION", string(regexp.MustCompile(`(?m)^go (.*)$`).FindSubmatch(module)[1]))
	bin := t.TempDir()
	out, err := exec.Command("go", "build", "-o", bin, filepath.Join(repository, "cmd/spanlite")).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, program := range []string{systemPython, "/usr/bin/pytest"} { // those that can import the packages of the distribution
		require.NoError(t, os.Symlink(program, filepath.Join(bin, filepath.Base(program))))
	}
	jars := []string{".", driverJar}
	for _, name := range strings.Fields(`junit-jupiter-api junit-jupiter-engine junit-platform-commons junit-platform-console
		junit-platform-engine junit-platform-launcher junit-platform-reporting opentest4j opentest4j-reporting-events
		opentest4j-reporting-schema apiguardian-api picocli`) {
		jars = append(jars, "/usr/share/java/"+name+".jar")
	}
	environment := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "CLASSPATH="+strings.Join(jars, ":"), "GOWORK=")

	for _, r := range recipes {
		t.Run(r.heading, func(t *testing.T) {
			files, script := r.read(t, string(document))
			dir := t.TempDir()
			for name, text := range files {
				require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(expand.Replace(text)), 0o700))
			}
			require.NoError(t, os.Symlink(filepath.Join(repository, "testdata/clients/node/node_modules"), filepath.Join(dir, "node_modules")))
			shell := func(script string) ([]byte, error) {
				ctx, cancel := context.WithTimeout(t.Context(), programTimeout)
				defer cancel()
				cmd := exec.CommandContext(ctx, "bash", "-ec", script)
				cmd.Dir, cmd.Env, cmd.WaitDelay = dir, environment, startTimeout
				return cmd.CombinedOutput()
			}
			if _, err := shell(r.needs); err != nil {
				t.Skipf("not installed: %s: %v", r.needs, err)
			}
			out, err := shell(script)
			require.NoError(t, err, "%s", out)
			require.Regexp(t, r.passed, string(out))
		})
	}
}

// read returns the files and the commands of a recipe.
func (r recipe) read(t *testing.T, document string) (files map[string]string, script string) {
	section := regexp.MustCompile(`(?s)\n##+ ` + regexp.QuoteMeta(r.heading) + `\n(.*?)(\n##|$)`).FindStringSubmatch(document)
	require.NotNil(t, section, "the document has no such section")
	files = map[string]string{}
	maps.Copy(files, r.project)
	for _, block := range codeBlock.FindAllStringSubmatch(section[1], -1) {
		if name := fileName.FindStringSubmatch(block[2]); name != nil {
			files[name[1]] = block[2]
		} else if block[1] == "sh" {
			script += block[2]
		}
	}
	return files, script
}
