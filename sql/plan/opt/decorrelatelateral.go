package opt

import (
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// decorrelateLateral turns a LATERAL subquery into an ordinary join. Conditions in the subquery that refer to the left side
// become join conditions. left has the columns of the left side.
func (nz *normalizer) decorrelateLateral(j *plan.Join, left plan.ColSet) plan.Node {
	if !nz.applies(rule.DecorrelateLateral) || !plan.FreeColumns(j.Right).Overlaps(left) {
		return j
	}
	right, pulled, ok := nz.pullCorrelated(j.Right, left)
	if !ok {
		return nz.lateralOutputs(j, left)
	}
	c := *j
	c.Right = right
	c.On = append(c.On[:len(c.On):len(c.On)], pulled...)
	return &c
}
