package spanlitetest

import (
	"database/sql"
	"fmt"
	"sync"
	"testing"
)

// Template is a database that is filled once and then copied for each test. The first test that needs it fills it. A copy shares the
// rows of the template, so its time depends only on the number of tables and other objects. Template is safe for concurrent use.
//
//	var shop = spanlitetest.NewTemplate(func(db *sql.DB) error { return migrate.Up(db) })
//
//	func TestOrder(t *testing.T) {
//		db := shop.New(t)
//		...
//	}
type Template struct {
	fill     func(*sql.DB) error
	database func() (string, error)
}

// NewTemplate returns a Template. fill receives an empty database and fills it. If fill fails, each test that uses the Template
// fails too.
func NewTemplate(fill func(*sql.DB) error) *Template {
	return &Template{fill: fill, database: sync.OnceValues(func() (string, error) {
		srv, err := shared()
		if err != nil {
			return "", err
		}
		name := fmt.Sprintf("template_%d", databases.Add(1))
		if err := execute(srv, "CREATE DATABASE "+name); err != nil {
			return "", err
		}
		db := srv.OpenDB(name)
		defer db.Close()
		if err := fill(db); err != nil {
			return "", fmt.Errorf("fill the template: %w", err)
		}
		return name, nil
	})}
}

// Open returns a new copy, which is dropped when the test ends.
func (t *Template) Open(tb testing.TB) *Database {
	tb.Helper()
	name, err := t.database()
	if err != nil {
		tb.Fatalf("spanlitetest: %v", err)
	}
	return newDatabase(tb, " TEMPLATE "+name)
}

// New is short for Open(tb).DB().
func (t *Template) New(tb testing.TB) *sql.DB {
	tb.Helper()
	return t.Open(tb).DB()
}
