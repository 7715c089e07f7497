package kv

import "strconv"

var opNames = [...]string{
	OpInvalid: "Invalid", OpGet: "Get", OpScan: "Scan", OpPut: "Put", OpDelete: "Delete",
	OpDeleteRange: "DeleteRange", OpIncrement: "Increment", OpCompareAndPut: "CompareAndPut", OpRefresh: "Refresh", OpVerifyLock: "VerifyLock",
	OpEndTxn: "EndTxn", OpHeartbeatTxn: "HeartbeatTxn", OpPushTxn: "PushTxn", OpQueryTxn: "QueryTxn", OpQueryIntent: "QueryIntent",
	OpRecoverTxn: "RecoverTxn", OpResolveIntent: "ResolveIntent", OpUnlock: "Unlock", OpGC: "GC", OpQueryOutcome: "QueryOutcome",
	OpCommitted: "Committed", OpClear: "Clear", OpKeepLock: "KeepLock", OpPutRows: "PutRows", OpClose: "Close",
}

// String returns the name of the constant without its prefix, such as Get.
func (k OpKind) String() string {
	if int(k) < len(opNames) && opNames[k] != "" {
		return opNames[k]
	}
	return "Op" + strconv.Itoa(int(k))
}
