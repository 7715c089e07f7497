package opt

// effort measures the work for one statement.
//
// Some nodes plan an input twice and keep the cheaper plan. If such nodes are nested, the work doubles with each level. So once
// a statement has become expensive, a second attempt makes no further ones (secondAttempt). Other nodes need several plans of an
// input, for example one for each partition. Then the plan itself grows exponentially, and the session's memory limits it.
type effort struct {
	// nodes is the number of logical nodes that have been planned, with repetitions.
	nodes int
	// attempts is the number of second attempts that are in progress.
	attempts int
}

const (
	// nodesExpensive is the value of effort.nodes from which second attempts are no longer nested.
	nodesExpensive = 2000
	// nodeBytes is the estimated memory of the plan of a logical node.
	nodeBytes = 1000
)

// step counts work for the statement's meter. If the statement has been cancelled, step panics, and Optimize recovers.
func (s *shared) step(n int) {
	if err := s.cfg.Eval.Step(n); err != nil {
		panic(err)
	}
}

// countNodes is like step, for the plans of n logical nodes. It also panics if the plan does not fit in memory.
func (s *shared) countNodes(n int) {
	s.step(1000)
	before := s.effort.nodes
	s.effort.nodes += n
	if ec := s.cfg.Eval; s.effort.nodes/nodesExpensive > before/nodesExpensive && ec != nil && ec.Settings != nil {
		if err := ec.Room(nodeBytes * int64(s.effort.nodes)); err != nil {
			panic(err)
		}
	}
}

// secondAttempt returns the result of try, which plans an input again. It returns nil if this would be too expensive.
func (s *shared) secondAttempt(try func() *phys) *phys {
	if s.effort.nodes >= nodesExpensive && s.effort.attempts > 0 {
		return nil
	}
	s.effort.attempts++
	defer func() { s.effort.attempts-- }()
	return try()
}
