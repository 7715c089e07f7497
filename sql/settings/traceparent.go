package settings

import "github.com/spanlite/spanlite/kv"

func parseTraceParent(s string) (string, error) {
	if _, ok := kv.ParseTraceParent(s); !ok && s != "" {
		return "", &valueError{value: s, hint: `It has the form "00-trace-span-flags", with 32, 16 and 2 hexadecimal digits in lower case.`}
	}
	return s, nil
}
