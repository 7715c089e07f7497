package regex

import (
	"encoding/binary"
	"slices"
)

// machine runs a program as a deterministic automaton. Each state is a set of the program's instructions. States are created when
// they are first reached. A searching machine also starts a new match at every position.
//
// If a program contains constraints, there are two kinds of states. An open state depends on the truth of its conds at the
// current position. For each combination of truth values it leads to a resolved state.
type machine struct {
	m      *matcher
	prog   *program
	search bool
	start  *state
	states map[string]*state
	// marks[i] is equal to mark if instruction i is already part of the current closure.
	marks []uint32
	mark  uint32
	stack []int32
	list  []int32
	key   []byte
}

type state struct {
	// insts are the instructions that read a character or accept. For an open state, they are the instructions from which its
	// closure was computed. They are sorted.
	insts  []int32
	accept bool
	// idle says that no match from an earlier position is in progress. It is only used by a searching machine.
	idle bool
	// conds is the set of constraints on which an open state depends.
	conds    uint64
	resolved []resolvedState
	next     []*state // next states by color of the character
}

type resolvedState struct {
	truth uint64
	to    *state
}

const (
	// statesMax is the maximum number of states that a machine keeps. Beyond it, the machine discards all states.
	statesMax = 2000
	// heldMax is the maximum memory for the states of all machines of a matcher, in words of 4 bytes.
	heldMax = 2 << 20
)

// forget discards the states of the machine. A state that is still in use remains valid, but leads to new states.
func (m *machine) forget() {
	for _, s := range m.states {
		s.next, s.resolved = nil, nil
	}
	clear(m.states)
	m.start.next, m.start.resolved = nil, nil
}

// dropStates discards the states of all machines.
func (m *matcher) dropStates() {
	if m.search != nil {
		m.search.forget()
	}
	for _, d := range m.parts {
		if d != nil && d.start != nil {
			d.forget()
		}
	}
	m.held = 0
}

func newMachine(mr *matcher, p *program, search bool) *machine {
	m := &machine{m: mr, prog: p, search: search, states: map[string]*state{}, marks: make([]uint32, len(p.insts))}
	m.start = m.closure([]int32{p.start}, 0, false, search)
	return m
}

// closure returns the state for all instructions that can be reached from the given ones without reading a character. If resolve
// is set, truth says which constraints hold, and instructions after the others are not reached. Otherwise the state is open if
// there are any constraints.
func (m *machine) closure(from []int32, truth uint64, resolve, idle bool) *state {
	m.mark++
	m.list = m.list[:0]
	m.stack = append(m.stack[:0], from...)
	accept := false
	var conds uint64
	for len(m.stack) > 0 {
		m.m.work++
		i := m.stack[len(m.stack)-1]
		m.stack = m.stack[:len(m.stack)-1]
		if m.marks[i] == m.mark {
			continue
		}
		m.marks[i] = m.mark
		switch in := &m.prog.insts[i]; in.op {
		case opMatch:
			accept = true
			m.list = append(m.list, i)
		case opChar:
			m.list = append(m.list, i)
		case opSplit:
			m.stack = append(m.stack, in.alt, in.out)
		case opCond:
			if !resolve {
				conds |= 1 << in.arg
			}
			if !resolve || truth&(1<<in.arg) != 0 {
				m.stack = append(m.stack, in.out)
			}
		}
	}
	if conds != 0 {
		// The instructions after a constraint are only reached if it holds. So the open state is defined by the instructions in
		// from.
		m.list = append(m.list[:0], from...)
		accept = false
	}
	slices.Sort(m.list)
	m.key = binary.AppendUvarint(m.key[:0], conds<<1|uint64(b2i(idle)))
	last := int32(-1)
	for _, i := range m.list {
		if i != last {
			m.key = binary.AppendUvarint(m.key, uint64(i))
		}
		last = i
	}
	if s := m.states[string(m.key)]; s != nil {
		return s
	}
	if len(m.states) >= statesMax && m.start != nil {
		m.forget()
	}
	m.m.held += len(m.list) + len(m.key)/4 + 32
	if m.m.held > heldMax && m.start != nil {
		m.m.dropStates()
	}
	s := &state{insts: slices.Compact(slices.Clone(m.list)), accept: accept, idle: idle, conds: conds}
	m.states[string(m.key)] = s
	return s
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// resolve returns the resolved state for an open state, given the truth of the constraints.
func (m *machine) resolve(s *state, truth uint64) *state {
	for _, c := range s.resolved {
		if c.truth == truth {
			return c.to
		}
	}
	to := m.closure(s.insts, truth, true, s.idle)
	s.resolved = append(s.resolved, resolvedState{truth, to})
	return to
}

// step returns the state after reading a character of this color.
func (m *machine) step(s *state, color uint16) *state {
	if int(color) < len(s.next) && s.next[color] != nil {
		return s.next[color]
	}
	m.m.work += len(s.insts)
	var from []int32
	for _, i := range s.insts {
		if in := &m.prog.insts[i]; in.op == opChar && m.m.colors[color].has(int(in.arg)) {
			from = append(from, in.out)
		}
	}
	idle := m.search && len(from) == 0
	if m.search {
		from = append(from, m.prog.start)
	}
	n := m.closure(from, 0, false, idle)
	if int(color) >= len(s.next) {
		m.m.held += 2 * (len(m.m.colors) - len(s.next))
		s.next = append(s.next, make([]*state, len(m.m.colors)-len(s.next))...)
	}
	s.next[color] = n
	return n
}
