package storedtree_test

import (
	"testing"

	"github.com/spanlite/spanlite/spanlitetest/suite/scenario"
)

func TestScenarios(t *testing.T) { scenario.Run(t) }
