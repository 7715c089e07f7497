package index_test

import (
	"testing"

	"github.com/spanlite/spanlite/spanlitetest/suite/ddltest"
)

func TestScenarios(t *testing.T) { ddltest.Run(t) }
