package builtins

import (
	"math/big"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// networkContains reports whether network a contains b. If they are equal, it returns orEqual.
func networkContains(a, b datum, orEqual bool) bool {
	aa, an := a.Inet()
	ba, bn := b.Inet()
	if aa.BitLen() != ba.BitLen() || an > bn || !orEqual && an == bn {
		return false
	}
	p, err := aa.Prefix(an)
	return err == nil && p.Contains(ba)
}

// maskOf returns the netmask of a prefix or, if invert is set, its hostmask.
func maskOf(bitLen, bits int, invert bool) netip.Addr {
	b := make([]byte, bitLen/8)
	for i := range b {
		ones := min(max(bits-8*i, 0), 8)
		b[i] = byte(0xff) << (8 - ones)
		if invert {
			b[i] = ^b[i]
		}
	}
	a, _ := netip.AddrFromSlice(b)
	return a
}

func addrText(a netip.Addr) string { return string(types.AppendAddr(nil, a)) }

func networkFunctions() []*expr.Function {
	addr1 := func(name string, ret *types.T, f func(netip.Addr, int) datum) *expr.Function {
		return fn1(name, ret, inet, func(_ *ctx, a datum) (datum, error) {
			addr, bits := a.Inet()
			return f(addr, bits), nil
		})
	}
	setMask := func(t *types.T) func(*ctx, datum, datum) (datum, error) {
		return func(_ *ctx, a, b datum) (datum, error) {
			addr, _ := a.Inet()
			n := int(b.Int())
			if n == -1 {
				n = addr.BitLen()
			}
			if n < 0 || n > addr.BitLen() {
				return null, errArgument("invalid mask length: %d", n)
			}
			if t == cidr {
				p, _ := addr.Prefix(n)
				addr = p.Addr()
			}
			return types.NewInet(addr, n), nil
		}
	}
	return []*expr.Function{
		addr1("host", text, func(a netip.Addr, _ int) datum { return str(addrText(a)) }),
		addr1("text", text, func(a netip.Addr, n int) datum { return str(addrText(a) + "/" + strconv.Itoa(n)) }),
		addr1("masklen", int4, func(_ netip.Addr, n int) datum { return types.NewInt(int64(n)) }),
		addr1("family", int4, func(a netip.Addr, _ int) datum {
			if a.Is4() {
				return types.NewInt(4)
			}
			return types.NewInt(6)
		}),
		addr1("network", cidr, func(a netip.Addr, n int) datum {
			p, _ := a.Prefix(n)
			return types.NewInet(p.Addr(), n)
		}),
		addr1("netmask", inet, func(a netip.Addr, n int) datum { return types.NewInet(maskOf(a.BitLen(), n, false), a.BitLen()) }),
		addr1("hostmask", inet, func(a netip.Addr, n int) datum { return types.NewInet(maskOf(a.BitLen(), n, true), a.BitLen()) }),
		addr1("broadcast", inet, func(a netip.Addr, n int) datum {
			b, mask := a.AsSlice(), maskOf(a.BitLen(), n, true).AsSlice()
			for i := range b {
				b[i] |= mask[i]
			}
			out, _ := netip.AddrFromSlice(b)
			return types.NewInet(out, n)
		}),
		fn1("abbrev", text, inet, func(ec *ctx, a datum) (datum, error) { return str(types.TextOf(inet, a, ec.Settings)), nil }),
		fn1("abbrev", text, cidr, func(_ *ctx, a datum) (datum, error) {
			addr, bits := a.Inet()
			s := addrText(addr)
			if addr.Is4() { // omit the octets after the prefix
				s = strings.Join(strings.Split(s, ".")[:max((bits+7)/8, 1)], ".")
			}
			return str(s + "/" + strconv.Itoa(bits)), nil
		}),
		fn2("set_masklen", inet, inet, int4, setMask(inet)), fn2("set_masklen", cidr, cidr, int4, setMask(cidr)),
		fn2("inet_same_family", boolean, inet, inet, func(_ *ctx, a, b datum) (datum, error) {
			x, _ := a.Inet()
			y, _ := b.Inet()
			return types.NewBool(x.BitLen() == y.BitLen()), nil
		}),
		fn2("inet_merge", cidr, inet, inet, func(_ *ctx, a, b datum) (datum, error) {
			x, n := a.Inet()
			y, m := b.Inet()
			if x.BitLen() != y.BitLen() {
				return null, errArgument("cannot merge addresses from different families")
			}
			for n = min(n, m); ; n-- {
				if p, _ := x.Prefix(n); p.Contains(y) {
					return types.NewInet(p.Addr(), n), nil
				}
			}
		}),
	}
}

// inetPlus adds n to an address. The prefix length does not change.
func inetPlus(a datum, n int64) (datum, error) {
	addr, bits := a.Inet()
	b := addr.AsSlice()
	carry := n
	for i := len(b) - 1; i >= 0; i-- {
		carry += int64(b[i])
		b[i] = byte(carry)
		carry >>= 8 // an arithmetic shift, which keeps the sign
	}
	if carry != 0 {
		return null, errf(sqlstate.NumericOutOfRange, "result is out of range")
	}
	sum, _ := netip.AddrFromSlice(b)
	return types.NewInet(sum, bits), nil
}

// inetDistance returns the difference of two addresses.
func inetDistance(_ *ctx, a, b datum) (datum, error) {
	x, _ := a.Inet()
	y, _ := b.Inet()
	if x.BitLen() != y.BitLen() {
		return null, errArgument("cannot subtract inet values of different sizes")
	}
	p, q := new(big.Int).SetBytes(x.AsSlice()), new(big.Int).SetBytes(y.AsSlice())
	if p.Sub(p, q); !p.IsInt64() {
		return null, errf(sqlstate.NumericOutOfRange, "result is out of range")
	}
	return types.NewInt(p.Int64()), nil
}

// inetBits combines the bits of two addresses. The result has the longer prefix.
func inetBits(verb string, f func(a, b byte) byte) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		x, n := a.Inet()
		y, m := b.Inet()
		if x.BitLen() != y.BitLen() {
			return null, errArgument("cannot %s inet values of different sizes", verb)
		}
		p, q := x.AsSlice(), y.AsSlice()
		for i := range p {
			p[i] = f(p[i], q[i])
		}
		out, _ := netip.AddrFromSlice(p)
		return types.NewInet(out, max(n, m)), nil
	}
}

func networkOperators() []*expr.Operator {
	rel := func(name string, f func(a, b datum) bool) *expr.Operator {
		return op2(name, inet, inet, boolean, func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(f(a, b)), nil })
	}
	return []*expr.Operator{
		op2("+", inet, int8, inet, func(_ *ctx, a, b datum) (datum, error) { return inetPlus(a, b.Int()) }),
		op2("+", int8, inet, inet, func(_ *ctx, a, b datum) (datum, error) { return inetPlus(b, a.Int()) }),
		op2("-", inet, int8, inet, func(_ *ctx, a, b datum) (datum, error) { return inetPlus(a, -b.Int()) }),
		op2("-", inet, inet, int8, inetDistance),
		op2("&", inet, inet, inet, inetBits("AND", func(a, b byte) byte { return a & b })),
		op2("|", inet, inet, inet, inetBits("OR", func(a, b byte) byte { return a | b })),
		op1("~", inet, inet, func(ec *ctx, a datum) (datum, error) {
			return inetBits("NOT", func(a, _ byte) byte { return ^a })(ec, a, a)
		}),
		commutes(">>", rel("<<", func(a, b datum) bool { return networkContains(b, a, false) })),
		commutes(">>=", rel("<<=", func(a, b datum) bool { return networkContains(b, a, true) })),
		commutes("<<", rel(">>", func(a, b datum) bool { return networkContains(a, b, false) })),
		commutes("<<=", rel(">>=", func(a, b datum) bool { return networkContains(a, b, true) })),
		commutes("&&", rel("&&", func(a, b datum) bool { return networkContains(a, b, true) || networkContains(b, a, true) })),
	}
}
