package ast

// ControlJob is PAUSE JOB, RESUME JOB or CANCEL JOB.
type ControlJob struct {
	Pos
	// Action is PAUSE, RESUME or CANCEL.
	Action string
	Job    int64
}

// Tag implements Statement.
func (s *ControlJob) Tag() string { return s.Action + " JOB" }
