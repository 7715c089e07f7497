# Reads test files, and prints the names of the tests that call testing.Short, directly or through helpers of their package.
FNR == 1 { dir = FILENAME; sub(/[^\/]*$/, "", dir); name = "" }
/^func / { name = $2; sub(/\(.*/, "", name) }
name != "" && !/^\/\// { body[dir, name] = body[dir, name] " " $0 }
END {
	for (f in body)
		if (body[f] ~ /testing\.Short\(\)/)
			found[++n] = f
	for (i = 1; i <= n; i++) {
		split(found[i], callee, SUBSEP)
		body[found[i]] = ""
		if (callee[2] ~ /^Test/)
			print callee[2]
		else
			for (f in body)
				if (index(f, callee[1] SUBSEP) == 1 && body[f] ~ "[^A-Za-z0-9_.]" callee[2] "[(),]")
					found[++n] = f
	}
}
