package vector

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// A kind has the name and the limit of one of the three types. Its methods are the checks that the types have in common.
type kind struct {
	name    string
	dimsMax int
}

// elementsMax is the maximal number of stored elements in all three types. It also bounds the work of each function.
const elementsMax = 16000

var (
	errOverflow  = sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: overflow")
	errUnderflow = sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: underflow")
)

func errData(format string, args ...any) error {
	return sqlstate.New(sqlstate.DataException, format, args...)
}

func (k kind) errRange(number string) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "\"%s\" is out of range for type %s", number, k.name)
}

func (k kind) checkDims(dims int) error {
	switch {
	case dims < 1:
		return errData("%s must have at least 1 dimension", k.name)
	case dims > k.dimsMax:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s cannot have more than %d dimensions", k.name, k.dimsMax)
	}
	return nil
}

// checkSameDims checks the dimensions of two operands.
func (k kind) checkSameDims(a, b int) error {
	if a != b {
		return errData("different %s dimensions %d and %d", k.name, a, b)
	}
	return nil
}

func checkExpectedDims(expected, dims int) error {
	if dims != expected {
		return errData("expected %d dimensions, not %d", expected, dims)
	}
	return nil
}

func (k kind) checkElement(x float32) error {
	switch {
	case x != x:
		return errData("NaN not allowed in %s", k.name)
	case isInf(x):
		return errData("infinite value not allowed in %s", k.name)
	}
	return nil
}

// modifier describes the modifier of the type, which is the number of dimensions. dims returns this number for a value.
func (k kind) modifier(dims func(value []byte) int) *types.Modifier {
	return &types.Modifier{
		Check: k.checkModifier,
		Fits:  func(value []byte, expected int) error { return checkExpectedDims(expected, dims(value)) },
	}
}

func (k kind) checkModifier(dims int) error {
	switch {
	case dims < 1:
		return sqlstate.New(sqlstate.InvalidParameterValue, "dimensions for type %s must be at least 1", k.name)
	case dims > k.dimsMax:
		return sqlstate.New(sqlstate.InvalidParameterValue, "dimensions for type %s cannot exceed %d", k.name, k.dimsMax)
	}
	return nil
}

// appendNumber appends the shortest text that reads back as x.
func appendNumber(dst []byte, x float32) []byte { return types.AppendFloat(dst, float64(x), 32, 1) }
