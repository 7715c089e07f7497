// Package shell is the SQL shell of "spanlite sql" and "spanlite demo". It follows psql, and has a subset of its commands.
//
// The shell reads lines from a terminal (terminal.go) or a script, and collects them until they hold a statement (split.go). It
// sends each statement as a simple query (query.go). A backslash outside of quotes begins a command of the shell (commands.go).
package shell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/term"
)

// Config configures a Shell.
type Config struct {
	// Server says how to connect.
	Server *pgconn.Config
	// In has the statements, and the rows of COPY FROM STDIN. Out receives results. Err receives notices and errors.
	In       io.Reader
	Out, Err io.Writer
	// Print writes the rows of a result. NULL is an empty string.
	Print func(out io.Writer, columns []string, rows [][]string) error
	// Quiet leaves out command tags and headings, so that Out has only the output of Print.
	Quiet bool
	// Commands are added to those of the shell.
	Commands []Command
}

// Shell is a connection with a prompt. It is not safe for concurrent use.
type Shell struct {
	cfg      Config
	conn     *pgconn.PgConn
	commands []Command
	input    lineReader

	expanded, timing bool
	// last is the last statement, for \g.
	last string
	// restrictKey is the argument of \restrict while that is in effect.
	restrictKey string
	// includeDepth counts the files of \i that are open.
	includeDepth int
}

// lineReader is a terminal or a script.
type lineReader interface {
	// readLine returns the next line without its line feed, or io.EOF.
	readLine(prompt string) (string, error)
}

// script reads the lines of a file or a pipe.
type script struct{ *bufio.Reader }

func (s script) readLine(string) (string, error) {
	line, err := s.ReadString('\n')
	if errors.Is(err, io.EOF) && line != "" {
		err = nil
	}
	return strings.TrimSuffix(line, "\n"), err
}

// Open connects to the server. On a terminal, it asks for a password if the server needs one. The caller must call Close.
func Open(ctx context.Context, cfg Config) (*Shell, error) {
	s := &Shell{cfg: cfg, commands: slices.Concat(cfg.Commands, builtinCommands()), input: script{bufio.NewReader(cfg.In)}}
	if err := s.connect(ctx, cfg.Server.Copy()); err != nil {
		return nil, err
	}
	return s, nil
}

// Close closes the connection.
func (s *Shell) Close() { s.conn.Close(context.Background()) }

// connect replaces the connection. After an error, the old one stays.
func (s *Shell) connect(ctx context.Context, server *pgconn.Config) error {
	server.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { fmt.Fprintln(s.cfg.Err, &Error{(*pgconn.PgError)(n)}) }
	server.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) {
		fmt.Fprintf(s.cfg.Err, "Notification %q with payload %q from process %d.\n", n.Channel, n.Payload, n.PID)
	}
	conn, err := pgconn.ConnectConfig(ctx, server)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == invalidPassword && server.Password == "" && s.onTerminal() {
		if server.Password, err = askPassword(s.cfg.Err, server.User); err == nil {
			conn, err = pgconn.ConnectConfig(ctx, server)
		}
	}
	if err != nil {
		return err
	}
	if s.conn != nil {
		s.Close()
	}
	s.conn, s.cfg.Server = conn, server
	return nil
}

const invalidPassword = "28P01"

// Reconnect replaces the connection if it is broken, and tells the user.
func (s *Shell) Reconnect(ctx context.Context) error {
	if s.conn.Ping(ctx) == nil {
		return nil
	}
	s.Close()
	if err := s.connect(ctx, s.cfg.Server); err != nil {
		return err
	}
	fmt.Fprintf(s.cfg.Err, "The shell has lost its session, and has opened a new one at %s.\n", s.conn.Conn().RemoteAddr())
	return nil
}

func (s *Shell) onTerminal() bool {
	return s.cfg.In == io.Reader(os.Stdin) && term.IsTerminal(int(os.Stdin.Fd()))
}

// errQuit is the result of \q.
var errQuit = errors.New("quit")

// Run executes the input until its end or \q. On a terminal, it prints errors and continues. A script ends at its first error.
func (s *Shell) Run(ctx context.Context) error {
	if !s.onTerminal() || s.cfg.Out != io.Writer(os.Stdout) || !term.IsTerminal(int(os.Stdout.Fd())) {
		return withoutQuit(s.runScript(ctx))
	}
	t := openTerminal(func(line string) (int, []string) { return s.complete(ctx, line) })
	defer t.close(s.cfg.Err)
	s.input = t
	fmt.Fprintln(s.cfg.Out, `End a statement with a semicolon. Tab completes, \? helps, and \q quits.`)
	for {
		text, err := s.read()
		if errors.Is(err, errInterrupted) {
			continue
		}
		if err != nil {
			fmt.Fprintln(s.cfg.Out)
			return withoutQuit(err)
		}
		t.remember(text)
		statementCtx, stop := signal.NotifyContext(ctx, os.Interrupt)
		err = s.executeEach(statementCtx, text)
		stop()
		if errors.Is(err, errQuit) {
			return nil
		}
		if err != nil {
			fmt.Fprintln(s.cfg.Err, err)
		}
	}
}

func withoutQuit(err error) error {
	if errors.Is(err, errQuit) {
		return nil
	}
	return err
}

// runScript executes the input until its end or the first error.
func (s *Shell) runScript(ctx context.Context) error {
	for {
		text, err := s.read()
		if errors.Is(err, errQuit) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := s.executeEach(ctx, text); err != nil {
			return err
		}
	}
}

// read returns a command, or lines that end with a complete statement. At the end of the input, it returns errQuit.
func (s *Shell) read() (string, error) {
	var text strings.Builder
	for {
		line, err := s.input.readLine(s.prompt(text.Len() > 0))
		if _, isScript := s.input.(script); errors.Is(err, io.EOF) && isScript && text.Len() > 0 {
			return text.String(), nil // the last statement needs no semicolon
		}
		if errors.Is(err, io.EOF) {
			return "", errQuit
		}
		if err != nil {
			return "", err
		}
		if isCommand(line) && text.Len() == 0 || strings.TrimSpace(line) == `\q` && !isInsideToken(text.String()) {
			return line, nil
		}
		first := text.Len() == 0
		text.WriteString(line + "\n")
		if strings.Contains(line, `\`) {
			if _, command := cutCommand(text.String()); command != "" {
				return text.String(), nil
			}
		}
		if !first && !strings.Contains(line, ";") && !strings.Contains(line, "*/") {
			continue // so that a statement with many lines is not scanned for each of them
		}
		switch statements, complete := split(text.String()); {
		case complete && len(statements) == 0:
			text.Reset()
		case complete:
			return text.String(), nil
		}
	}
}

// prompt has the marks of psql: * in a transaction, and ! in a failed one.
func (s *Shell) prompt(continued bool) string {
	mark := "="
	if continued {
		mark = "-"
	}
	name := strings.Map(printable, s.cfg.Server.Database)
	return name + mark + map[byte]string{'T': "*", 'E': "!"}[s.conn.TxStatus()] + "> "
}

// executeEach executes a command, or each statement of a text as a query of its own.
func (s *Shell) executeEach(ctx context.Context, text string) error {
	if isCommand(text) {
		return s.Execute(ctx, text)
	}
	text, command := cutCommand(text)
	statements, complete := split(text)
	if command != "" && !complete {
		last := len(statements) - 1
		statements, command = statements[:last], statements[last]+command
	}
	for _, statement := range statements {
		if err := s.Execute(ctx, statement); err != nil {
			return err
		}
	}
	if command == "" {
		return nil
	}
	return s.Execute(ctx, command)
}

// Execute executes a command of the shell, or sends a text as one query. It prints the results. If ctx ends, it cancels the query.
// An error of the server is an *Error.
func (s *Shell) Execute(ctx context.Context, text string) error {
	if isCommand(text) {
		return s.runCommand(ctx, text)
	}
	statement, command := cutCommand(text)
	s.last = statement
	if command == "" {
		return s.repeat(ctx)
	}
	if word := strings.Fields(command)[0]; !slices.Contains(sendCommands, strings.TrimRight(word, ";")) {
		return fmt.Errorf(`%s cannot follow an unfinished statement; only \g and \gx can`, word)
	}
	return s.runCommand(ctx, command)
}

// sendCommands end a statement in place of a semicolon.
var sendCommands = []string{`\g`, `\gx`}

// repeat sends the last statement.
func (s *Shell) repeat(ctx context.Context) error {
	return s.query(ctx, s.last, copyStreams{from: &inlineRows{input: s.input}, to: s.cfg.Out})
}

// Error is an error or a notice of the server. Its text is like that of psql.
type Error struct{ *pgconn.PgError }

func (e *Error) Error() string {
	text := fmt.Sprintf("%s:  %s", e.Severity, e.Message)
	if !strings.HasPrefix(e.Code, "00") {
		text += " (" + e.Code + ")"
	}
	for _, part := range [][2]string{{"DETAIL", e.Detail}, {"HINT", e.Hint}} {
		if part[1] != "" {
			text += "\n" + part[0] + ":  " + part[1]
		}
	}
	if e.Where != "" && e.SeverityUnlocalized == "ERROR" {
		text += "\nCONTEXT:  " + e.Where
	}
	return escapeControls(text)
}

// Unwrap returns the message of the server.
func (e *Error) Unwrap() error { return e.PgError }
