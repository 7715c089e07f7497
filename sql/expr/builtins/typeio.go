package builtins

import (
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// typeIOFunctions returns the input and output functions of types, such as uuid_in and int4out.
func typeIOFunctions() []*expr.Function {
	var f []*expr.Function
	for separator, ts := range map[string][]*types.T{
		"": {boolean, bytea, char, name, int2, int4, int8, float4, float8, text, bpchar, types.Varchar, oid, types.Tid, types.Xid, types.Xid8,
			types.Cid, types.Aclitem, types.Int2Vector, types.OidVector, types.Regproc, types.Regprocedure, types.Regoper,
			types.Regoperator, regclass, regtype, types.Regconfig, types.Regdictionary, types.Regnamespace, types.Regrole, types.Regcollation},
		"_": {numeric, types.Money, date, time_, timetz, timestamp, timestamptz, interval, types.Bit, types.Varbit, uuid, inet, cidr,
			types.Macaddr, types.Macaddr8, types.Point, types.Lseg, types.Path, types.Box, types.Polygon, types.Line, types.Circle, types.PgLSN,
			types.PgSnapshot, types.TxidSnap, json, jsonb, types.JSONPath, types.Cstring},
	} {
		for _, t := range ts {
			in, out := inputFunction(functionPrefix(t)+separator+"in", t), outputFunction(functionPrefix(t)+separator+"out", t)
			if t.IsReg() || t == types.Money || t == types.Aclitem || t.Category == types.CatDateTime || t == interval {
				stable(in)
				if t != time_ && t != timetz {
					stable(out)
				}
			}
			f = append(f, in, out)
		}
	}
	for name, t := range map[string]*types.T{
		"array_out": anyarray, "record_out": record, "enum_out": anyenum, "range_out": types.AnyRange, "multirange_out": types.AnyMultirange,
	} {
		f = append(f, stable(outputFunction(name, t)))
	}
	return f
}

// functionPrefix returns the start of the names of a type's functions.
func functionPrefix(t *types.T) string {
	switch t {
	case types.Polygon:
		return "poly"
	case types.Money:
		return "cash"
	}
	return t.Name
}

// inputFunction defines the input function of t. If t can have a modifier, it is the third argument.
func inputFunction(name string, t *types.T) *expr.Function {
	params, modifierMin := args(types.Cstring), int64(0)
	switch t {
	case bpchar, types.Varchar, numeric:
		params, modifierMin = append(params, oid, int4), 4
	case types.Bit, types.Varbit:
		params, modifierMin = append(params, oid, int4), 1
	case time_, timetz, timestamp, timestamptz, interval:
		params = append(params, oid, int4)
	}
	return fnN(name, t, params, func(ec *ctx, a []datum) (datum, error) {
		to := t
		if len(a) > 2 && a[2].Int() >= modifierMin {
			to = t.WithTypmod(int32(a[2].Int()))
		}
		if t == bpchar && to.Typmod > types.BpcharN(types.CharLengthMax).Typmod {
			return null, errArgument("length for type char cannot exceed %d", types.CharLengthMax)
		}
		if err := checkRoom(ec, int64(len(a[0].Bytes()))); err != nil {
			return null, err
		}
		return types.ParseText(to, longbytes.CloneString(a[0].Str()), ec.Settings)
	})
}

func outputFunction(name string, t *types.T) *expr.Function {
	return fnC(name, types.Cstring, args(t), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
		of := t
		if t.Kind == 'p' {
			of = c.Args[0].Type()
		}
		b, err := types.AppendLongText(nil, of, a[0], ec.Settings)
		return types.NewBytes(b), err
	})
}
