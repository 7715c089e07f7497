package plan

import "github.com/spanlite/spanlite/sql/expr"

// ParamSensitivity says how a plan depends on the values of its parameters.
type ParamSensitivity struct {
	// Questions sort the values into classes, each of which can have a better plan. Either all of them are switches, or none is.
	Questions []Question
	// Guessed says that constants may give a better plan than any answers do, as for the pattern of LIKE.
	Guessed bool
	// NeedsParams says that only a plan for the values of the parameters is correct. It implies Guessed.
	NeedsParams bool
	// Sketch says that the plan lacks its partitions. It describes the parameters and the result, but cannot run.
	Sketch bool
	// Outline is a hash of the plan's operators and indexes. Two plans of a statement with the same outline do about the same work.
	Outline uint64
}

// QuestionsMax is the maximum number of questions of a plan.
const QuestionsMax = 48

// Question is a fact about parameters that the optimizer would have used. An answer costs much less than a plan.
type Question struct {
	// Key identifies the question in all plans of a statement.
	Key string
	// Switch says that a plan for an answer is correct only for this answer. Other answers only change estimates.
	Switch bool
	// Ask returns the answer for ec.Params. 0 is what the plan assumes. It is safe for concurrent use.
	Ask func(ec *expr.EvalContext) Answer
	// Describe returns an answer in words, without constants.
	Describe func(Answer) string
}

// Answer is a class of values. Its meaning depends on the question.
type Answer int8

// Answers has answers by Question.Key.
type Answers map[string]Answer

// ManyTables is the number of tables from which a plan with constants is worth trying, because it may have fewer partitions.
const ManyTables = 32
