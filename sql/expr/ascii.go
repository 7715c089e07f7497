package expr

// WithASCII gives f a variant for collations such as "C", in which only ASCII characters are letters. The variant cannot be called by
// name. WithASCII returns f.
func (f *Function) WithASCII(variant *Function) *Function {
	f.Variants.ascii, variant.Variants.general = variant, f
	return f
}

// InASCII returns the variant of WithASCII, or f if it has none.
func (f *Function) InASCII() *Function {
	if f.Variants.ascii == nil {
		return f
	}
	return f.Variants.ascii
}

// InASCII returns the operator with the variant of its function. o may be nil.
func (o *Operator) InASCII() *Operator {
	if o == nil || o.Fn.Variants.ascii == nil {
		return o
	}
	out := *o
	out.Fn, out.Negator = o.Fn.Variants.ascii, ""
	return &out
}

// InASCII returns the call with the variant of its function.
func (e *Call) InASCII() *Call {
	if e.Fn.Variants.ascii == nil {
		return e
	}
	out := *e
	out.Fn, out.Op = e.Fn.Variants.ascii, e.Op.InASCII()
	return &out
}
