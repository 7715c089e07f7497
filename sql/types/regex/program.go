package regex

// program is the non-deterministic automaton of a language.
type program struct {
	insts []inst
	start int32
}

type instOp uint8

const (
	opMatch instOp = iota
	opChar         // read a character of set, then go to out
	opSplit        // go to out or alt
	opCond         // go to out if the constraint arg holds here
)

type inst struct {
	op       instOp
	arg      int32
	out, alt int32
}

const (
	// instsMax is the maximum size of an automaton. Nested counted repetitions multiply its size.
	instsMax = 100_000
	// workTotalMax is the maximum work for compiling all automata of an expression. It also limits their total size. Each group
	// may need an automaton.
	workTotalMax = 2_000_000
)

// compiler builds the automata of an expression.
type compiler struct {
	programs map[*lang]*program
	work     int
	meter    *meter
	*program
}

// compileLang builds the automaton backwards: emit returns the first instruction of l, given that next follows l. Parts with the
// same language share an automaton.
func (c *compiler) compileLang(l *lang) *program {
	if p := c.programs[l]; p != nil {
		return p
	}
	p := &program{insts: []inst{{op: opMatch}}}
	c.program = p
	p.start = c.emit(l, 0)
	if c.programs == nil {
		c.programs = map[*lang]*program{}
	}
	c.programs[l] = p
	return p
}

func (p *program) add(i inst) int32 {
	if len(p.insts) >= instsMax {
		fail(errTooBig)
	}
	p.insts = append(p.insts, i)
	return int32(len(p.insts) - 1)
}

func (p *compiler) emit(l *lang, next int32) int32 {
	p.meter.grow(instBytes)
	p.work++
	if p.work > workTotalMax {
		fail(errTooBig)
	}
	switch l.op {
	case character:
		return p.add(inst{op: opChar, arg: int32(l.set), out: next})
	case constraint:
		return p.add(inst{op: opCond, arg: int32(l.cond), out: next})
	case choice:
		at := p.emit(l.subs[len(l.subs)-1], next)
		for i := len(l.subs) - 2; i >= 0; i-- {
			at = p.add(inst{op: opSplit, out: p.emit(l.subs[i], next), alt: at})
		}
		return at
	case repeated:
		if l.max < 0 {
			again := p.add(inst{op: opSplit, alt: next})
			p.insts[again].out = p.emit(l.subs[0], again)
			next = again
		} else {
			end := next
			for range l.max - l.min {
				next = p.add(inst{op: opSplit, out: p.emit(l.subs[0], next), alt: end})
			}
		}
		for range l.min {
			next = p.emit(l.subs[0], next)
		}
		return next
	}
	for i := len(l.subs) - 1; i >= 0; i-- {
		next = p.emit(l.subs[i], next)
	}
	return next
}
