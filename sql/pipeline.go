package sql

import (
	"slices"
	"time"

	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file repeats pipelines of the extended protocol after conflicts. A pipeline is a
// sequence of Execute messages that the client sends before it reads the answers. It can be repeated if the transaction began
// with it and none of the answers has been sent. The bound parameters are kept for this. The answers to other messages (Parse,
// Bind, Describe, Close) stay the same. These messages are not repeated, so the Close of a name that a step may have used prevents a repetition.
// So does a call of a user's function during such a message (retrier.noteCalls).

// pipeline records the executions in the current transaction.
type pipeline struct {
	steps []step
	// whole means that the steps are the complete transaction, so they can be repeated.
	whole bool
	// bytes is the estimated size of data that only the steps keep in memory.
	bytes int64
	repetition
}

// step is one Execute message.
type step struct {
	portal        portal // as it was before the execution
	rowsMax       int64
	before, after session.OutputMark
}

// Limits for recorded pipelines. Longer ones could rarely be repeated, because the client has usually received some answers.
const (
	pipelineStepsMax = 1000
	pipelineBytesMax = 4 << 20
	// planBytes is the estimated size of a plan for each byte of the statement's text.
	planBytes = 32
)

// enter records a portal before its execution, so that it can run again if a later step fails.
func (l *pipeline) enter(r *retrier, p *portal, rowsMax int64) {
	s := r.state
	if s.Txn.Block == session.BlockNone {
		l.reset()
		l.whole, l.repetition = true, repetition{began: time.Now()}
		r.beginTransaction(&l.repetition)
	}
	if !l.whole {
		return
	}
	for i := range p.params {
		l.bytes += p.params[i].Size()
	}
	if p.ps.name == "" {
		l.bytes += planBytes * int64(len(p.text))
	}
	// A parameter can contain the OID of an object that the transaction has created. The next attempt would give it another OID.
	mayNameNewObject := len(p.params) > 0 && s.Txn.Catalog != nil && s.Txn.Catalog.HasChanges()
	if mayNameNewObject || p.run != nil || p.done || p.name != "" || rowsMax != 0 && p.columns != nil || is(p.stmt.AST, outlivesRollback) ||
		len(l.steps) == pipelineStepsMax || l.bytes > pipelineBytesMax {
		l.reset()
		return
	}
	copied := *p
	copied.params, copied.formats = slices.Clone(p.params), slices.Clone(p.formats)
	l.steps = append(l.steps, step{portal: copied, rowsMax: rowsMax, before: s.Client.Mark()})
}

// leave records that the last step has finished. st is its statement.
func (l *pipeline) leave(s *session.State, st ast.Statement) {
	if s.Txn.Block == session.BlockNone || is(st, endsTxn) {
		l.reset()
	}
	if l.whole {
		l.steps[len(l.steps)-1].after = s.Client.Mark()
	}
}

func (l *pipeline) reset() {
	if !l.whole {
		return
	}
	clear(l.steps)
	if cap(l.steps) > 16 {
		l.steps = nil
	}
	*l = pipeline{steps: l.steps[:0]}
}

// repeatPipeline is called when the last step, or the commit that ends the pipeline, has failed with err. It repeats all steps as
// long as they fail because of other transactions. It returns nil, or the error for the client.
func (s *Session) repeatPipeline(err error, commit bool) error {
	l := &s.retrier.pipeline
	if !l.whole || len(l.steps) < 2 && !commit {
		return err
	}
	var between [][]byte // between[i] has the answers to the other messages after step i
	for i := range l.steps {
		to := s.state.Client.Mark()
		if i+1 < len(l.steps) {
			to = l.steps[i+1].before
		} else if !commit {
			break
		}
		answers, ok := s.state.Client.Output(l.steps[i].after, to)
		if !ok {
			return err
		}
		between = append(between, answers)
	}
	for len(s.portals.named) == 0 && s.retrier.repeat(&l.repetition, err) {
		if err = s.stepAgain(between); err == nil && commit {
			err = s.block.commit()
		}
		if err == nil {
			return nil
		}
	}
	return err
}

// stepAgain repeats the steps of the pipeline. After step i, it sends the answers in between[i] again.
func (s *Session) stepAgain(between [][]byte) error {
	for i := range s.retrier.pipeline.steps {
		st := &s.retrier.pipeline.steps[i]
		p := st.portal
		s.state.Ctx.Finish()
		s.beginStatement()
		if p.compiled != nil {
			if err := s.portals.recompile(&p); err != nil {
				return err
			}
		}
		st.before = s.state.Client.Mark()
		s.block.enterImplicit(p.stmt.AST)
		if err := s.block.checkDomainsAgain(&p); err != nil {
			return err
		}
		if err := s.executePortal(&p, st.rowsMax, execution{extended: true}); err != nil {
			return err
		}
		st.after = s.state.Client.Mark()
		if i < len(between) {
			s.state.Client.Resend(between[i])
		}
		if i == len(s.retrier.pipeline.steps)-1 {
			// The rollback has closed the client's portal.
			s.portals.unnamed.open, s.portals.unnamed.done, s.portals.unnamed.tag = s.state.Txn.Block != session.BlockNone, p.done, p.tag
		}
	}
	return nil
}
