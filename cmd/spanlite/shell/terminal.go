package shell

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/peterh/liner"
	"golang.org/x/term"
)

// errInterrupted means that the user has pressed Ctrl-C at the prompt.
var errInterrupted = liner.ErrPromptAborted

// terminal edits the lines of the standard input, and keeps their history.
type terminal struct {
	editor *liner.State
	// normal and editing are the modes of the terminal. It is in editing mode only at the prompt, so that a signal during a
	// statement does not leave it without echo. They are nil if the terminal has no modes.
	normal, editing liner.ModeApplier
	// added has the lines of this session that belong in the history file.
	added []string
}

// openTerminal takes over the standard input. complete returns the candidates for the end of a line, and where they begin.
func openTerminal(complete func(line string) (start int, candidates []string)) *terminal {
	t := new(terminal)
	t.normal, _ = liner.TerminalMode()
	t.editor = liner.NewLiner()
	t.editing, _ = liner.TerminalMode()
	t.editor.SetCtrlCAborts(true)
	t.editor.SetMultiLineMode(true)
	t.editor.SetTabCompletionStyle(liner.TabPrints)
	t.editor.SetWordCompleter(func(line string, cursor int) (string, []string, string) {
		head := string([]rune(line)[:cursor])
		start, candidates := complete(head)
		return head[:start], candidates, line[len(head):]
	})
	lines, _ := readHistory() // close reports a file that cannot be read
	for _, line := range lines {
		t.editor.AppendHistory(line)
	}
	return t
}

func (t *terminal) readLine(prompt string) (string, error) {
	if t.normal != nil && t.editing != nil && t.editing.ApplyMode() == nil {
		defer t.normal.ApplyMode()
	}
	return t.editor.Prompt(prompt)
}

// mayHaveSecret matches the statements that stay out of the history file: those with passwords, keys, or URLs with either.
var mayHaveSecret = regexp.MustCompile(`(?i)password|passwd|secret|token|://`)

// remember adds a statement to the history.
func (t *terminal) remember(text string) {
	line, ok := oneLine(text)
	if !ok {
		return
	}
	t.editor.AppendHistory(line)
	if !mayHaveSecret.MatchString(line) {
		t.added = append(t.added, line)
	}
}

// close restores the terminal and saves the history.
func (t *terminal) close(warnings io.Writer) {
	t.editor.Close()
	if err := appendHistory(t.added); err != nil {
		fmt.Fprintln(warnings, "warning: the history is not saved:", err)
	}
}

// historyFile returns the name of the file with the history, or an empty string if the user has none.
func historyFile() string {
	if name, ok := os.LookupEnv("SPANLITE_HISTORY"); ok {
		return name
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	return filepath.Join(home, ".spanlite_history")
}

func readHistory() ([]string, error) {
	text, err := os.ReadFile(historyFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), err
}

// appendHistory reads the file again, so that it keeps the lines of other shells that have ended meanwhile.
func appendHistory(added []string) error {
	if len(added) == 0 || historyFile() == "" {
		return nil
	}
	lines, err := readHistory()
	if err != nil {
		return err
	}
	lines = append(lines, added...)
	lines = lines[max(len(lines)-liner.HistoryLimit, 0):]
	return os.WriteFile(historyFile(), []byte(strings.Join(lines, "\n")+"\n"), 0o600)
}

func askPassword(out io.Writer, user string) (string, error) {
	fmt.Fprintf(out, "Password for user %s: ", user)
	password, err := term.ReadPassword(int(os.Stdin.Fd()))
	fmt.Fprintln(out)
	return string(password), err
}

// printable replaces the characters that would control the terminal.
func printable(r rune) rune {
	if unicode.Is(unicode.C, r) {
		return '?'
	}
	return r
}
