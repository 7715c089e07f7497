// Package payment is an example: a service that pays twice if a node dies during COMMIT, and the test that finds this.
//
//	go test ./spanlitetest/cluster/payment        # passes
//	go test ./spanlitetest/cluster/payment -naive # fails, and prints the seed
package payment

import (
	"context"
	"database/sql"
	"errors"
	"time"
)

// Schema creates the tables of the service.
const Schema = `
	CREATE TABLE account (name text PRIMARY KEY, balance int NOT NULL);
	CREATE TABLE payment (invoice int PRIMARY KEY)`

// Service pays invoices.
type Service struct{ DB *sql.DB }

// PayNaively has a bug. It takes each error to mean that nothing has happened. But if the connection breaks during COMMIT, the
// transaction may have committed, and the next attempt pays again.
func (s Service) PayNaively(ctx context.Context, _ int, to string, amount int) error {
	return s.retry(ctx, func(ctx context.Context, tx *sql.Tx) error { return credit(ctx, tx, to, amount) })
}

// Pay records the invoice in the transaction that pays it. So a later attempt finds out whether an earlier one has committed.
func (s Service) Pay(ctx context.Context, invoice int, to string, amount int) error {
	return s.retry(ctx, func(ctx context.Context, tx *sql.Tx) error {
		err := tx.QueryRowContext(ctx, "INSERT INTO payment VALUES ($1) ON CONFLICT DO NOTHING RETURNING invoice", invoice).Scan(new(int))
		switch {
		case errors.Is(err, sql.ErrNoRows):
			return nil // already paid
		case err != nil:
			return err
		}
		return credit(ctx, tx, to, amount)
	})
}

func credit(ctx context.Context, tx *sql.Tx, to string, amount int) error {
	_, err := tx.ExecContext(ctx, `INSERT INTO account VALUES ($1, $2)
		ON CONFLICT (name) DO UPDATE SET balance = account.balance + excluded.balance`, to, amount)
	return err
}

// retry runs work in a transaction, up to 20 times.
func (s Service) retry(ctx context.Context, work func(context.Context, *sql.Tx) error) (err error) {
	for range 20 {
		if err = s.attempt(ctx, work); err == nil {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		}
	}
	return err
}

func (s Service) attempt(ctx context.Context, work func(context.Context, *sql.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // a node without power never answers
	defer cancel()
	tx, err := s.DB.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := work(ctx, tx); err != nil {
		return err
	}
	return tx.Commit()
}
