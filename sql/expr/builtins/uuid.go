package builtins

import (
	crand "crypto/rand"
	"encoding/binary"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// NewUUID sets the version and variant bits (RFC 4122) in the 16 bytes of b. The result aliases b.
func NewUUID(b []byte, version byte) types.Datum {
	b[6] = b[6]&0x0f | version<<4
	b[8] = b[8]&0x3f | 0x80
	return types.NewBytes(b)
}

// RandomUUID defines a function that returns a random UUID. The extensions pgcrypto and uuid-ossp use it, too.
func RandomUUID(name string) *expr.Function {
	return expr.Nondeterministic(fn0(name, uuid, func(*ctx) (datum, error) {
		b := make([]byte, 16)
		if _, err := crand.Read(b); err != nil {
			return null, err
		}
		return NewUUID(b, 4), nil
	}))
}

func uuidFunctions() []*expr.Function {
	return []*expr.Function{
		RandomUUID("gen_random_uuid"), RandomUUID("uuidv4"),
		expr.Nondeterministic(fn0("uuidv7", uuid, func(ec *ctx) (datum, error) { return timeUUID(ec, types.Interval{}) })),
		expr.Nondeterministic(named(fn1("uuidv7", uuid, interval, func(ec *ctx, shift datum) (datum, error) {
			return timeUUID(ec, shift.Interval())
		}), "shift")),
		fn1("uuid_extract_version", int2, uuid, func(_ *ctx, a datum) (datum, error) {
			if version, ok := uuidVersion(a.Bytes()); ok {
				return types.NewInt(int64(version)), nil
			}
			return null, nil
		}),
		fn1("uuid_extract_timestamp", timestamptz, uuid, uuidTimestamp),
	}
}

// timeUUID returns a UUID of version 7 (RFC 9562). It has 48 bits for the milliseconds since 1970, and 12 bits for their fraction. So
// the UUIDs of a session ascend.
func timeUUID(ec *ctx, shift types.Interval) (datum, error) {
	const fractions, nanosPerMilli = 1 << 12, 1_000_000
	if !shift.IsFinite() {
		return null, errf(sqlstate.DatetimeFieldOverflow, "interval out of range for UUID version 7").
			WithDetail("UUID version 7 does not support infinite intervals.")
	}
	ec.UUIDTime = max((clockNow(ec)-types.UnixEpochMicros)*1000, ec.UUIDTime+nanosPerMilli/fractions+1)
	ts, err := types.AddIntervalTZ(ec.UUIDTime/1000+types.UnixEpochMicros, shift, ec.Settings)
	if err != nil {
		return null, err
	}
	if ts < types.UnixEpochMicros || ts >= types.UnixEpochMicros+1000<<48 {
		return null, errf(sqlstate.DatetimeFieldOverflow, "timestamp out of range for UUID version 7").
			WithDetail("UUID version 7 supports timestamps from 1970-01-01 to approximately year 10889.")
	}
	micros := ts - types.UnixEpochMicros
	fraction := (micros%1000*1000 + ec.UUIDTime%1000) * fractions / nanosPerMilli
	b := make([]byte, 16)
	binary.BigEndian.PutUint64(b, uint64(micros/1000<<16|fraction))
	_, err = crand.Read(b[8:])
	return NewUUID(b, 7), err
}

// uuidVersion returns the version of a UUID. ok is false if its variant is not that of RFC 9562.
func uuidVersion(b []byte) (version byte, ok bool) { return b[6] >> 4, b[8]>>6 == 2 }

// uuidTimestamp returns the time in a UUID of version 1 or 7, and NULL for others.
func uuidTimestamp(_ *ctx, a datum) (datum, error) {
	high := binary.BigEndian.Uint64(a.Bytes())
	switch version, ok := uuidVersion(a.Bytes()); {
	case ok && version == 7:
		return types.NewInt(int64(high>>16)*1000 + types.UnixEpochMicros), nil
	case ok && version == 1: // the time counts 100 ns from the start of the Gregorian calendar, and its low part comes first
		ticks := high&0xfff<<48 | high>>16&0xffff<<32 | high>>32
		return types.NewInt(int64(ticks/10) + types.DaysFromCivil(1582, 10, 15)*types.MicrosPerDay), nil
	}
	return null, nil
}
